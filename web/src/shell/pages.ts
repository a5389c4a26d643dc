// The pages, in the order of the navigation. A new page is a component and a row.
import type { ComponentType } from 'preact';
import { AuditPage } from '../access/audit';
import { AccessPage } from '../access/page';
import { LivePage } from '../changes/live';
import { ConsumersPage } from '../changes/page';
import { ClusterPage } from '../cluster/page';
import { EditorPage } from '../editor/page';
import { ImportPage } from '../import/page';
import { IndexesPage } from '../monitor/indexes';
import { OverviewPage } from '../monitor/overview';
import { SessionsPage } from '../monitor/sessions';
import { StatementsPage } from '../monitor/statements';
import { TimelinePage } from '../monitor/timeline';
import { BackupsPage } from '../protect/backups';
import { EncryptionPage } from '../protect/encryption';
import { DiagramPage } from '../schema/diagram/page';
import { ObjectsPage } from '../schema/objects/page';
import { SchemaPage } from '../schema/page';
import type { IconName } from '../ui/icon';

interface PageEntry {
  path: string;
  title: string;
  group: string;
  icon: IconName;
  component: ComponentType;
  /** Opens the page with Alt. People learn these, so a page keeps its digit when others are added. */
  digit?: string;
}

export const PAGES: [PageEntry, ...PageEntry[]] = [
  { path: 'editor', title: 'SQL editor', group: 'Data', icon: 'editor', component: EditorPage, digit: '1' },
  { path: 'schema', title: 'Tables', group: 'Data', icon: 'table', component: SchemaPage, digit: '2' },
  { path: 'import', title: 'Import', group: 'Data', icon: 'upload', component: ImportPage, digit: '3' },
  { path: 'objects', title: 'Schema objects', group: 'Data', icon: 'braces', component: ObjectsPage },
  { path: 'diagram', title: 'Diagram', group: 'Data', icon: 'diagram', component: DiagramPage },
  { path: 'overview', title: 'Overview', group: 'Monitor', icon: 'pulse', component: OverviewPage, digit: '4' },
  { path: 'timeline', title: 'Timeline', group: 'Monitor', icon: 'clock', component: TimelinePage },
  { path: 'statements', title: 'Statements', group: 'Monitor', icon: 'bars', component: StatementsPage, digit: '5' },
  { path: 'indexes', title: 'Index advice', group: 'Monitor', icon: 'search', component: IndexesPage, digit: '6' },
  { path: 'sessions', title: 'Sessions', group: 'Monitor', icon: 'plug', component: SessionsPage, digit: '7' },
  { path: 'roles', title: 'Roles and tokens', group: 'Access', icon: 'users', component: AccessPage, digit: '8' },
  { path: 'audit', title: 'Audit log', group: 'Access', icon: 'audit', component: AuditPage, digit: '9' },
  { path: 'live', title: 'Live results', group: 'Changes', icon: 'live', component: LivePage },
  { path: 'consumers', title: 'Projections and slots', group: 'Changes', icon: 'plan', component: ConsumersPage },
  { path: 'cluster', title: 'Cluster', group: 'Protect', icon: 'nodes', component: ClusterPage },
  { path: 'backups', title: 'Backups', group: 'Protect', icon: 'archive', component: BackupsPage },
  { path: 'encryption', title: 'Encryption', group: 'Protect', icon: 'lock', component: EncryptionPage },
];
