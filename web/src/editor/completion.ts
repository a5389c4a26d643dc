// Completion of keywords, and of the relations and columns that fit the statement at the cursor.
import type { Completion, CompletionContext, CompletionResult } from '@codemirror/autocomplete';
import { keywordCompletionSource, SQLDialect } from '@codemirror/lang-sql';
import { catalog, KIND_NAMES, type Relation } from '../api/catalog';
import { KEYWORDS, statementAt, tokens, TYPES } from '../lib/sql';
import { bareName, NAME, seenFrom, unquoted } from './names';
import type { Session } from './session';

const FUNCTIONS = `abs array_agg avg ceil coalesce concat count current_date current_user date_trunc dense_rank extract
  floor format generate_series greatest json_agg json_build_object lag lead least length lower max min now nullif
  percentile_cont random rank regexp_replace replace round row_number split_part stddev string_agg substring sum to_char
  trim unnest upper`;

// The library's dialect for PostgreSQL takes hundreds of common column names for keywords.
const DIALECT = SQLDialect.define({
  keywords: [...KEYWORDS].join(' '),
  types: TYPES.join(' '),
  builtin: FUNCTIONS.replace(/\s+/g, ' '),
  doubleDollarQuotedStrings: true,
  operatorChars: '+-*/<>=~!@#%^&|`?',
  specialVar: '',
});

const QUALIFIER = new RegExp(`(${NAME})\\.$`, 'u');
const MENTION = new RegExp(
  String.raw`(?:\b(?:from|join|update|into|table)\s+|,\s*)(?:(${NAME})\.)?(${NAME})(?=(?:\s+(?:as\s+)?(${NAME}))?)`,
  'giu',
);

/** The relations that a statement names, by name and by alias. */
function mentioned(statement: string, relations: Relation[]): Map<string, Relation> {
  const found = new Map<string, Relation>();
  for (const [, schema, table = '', alias] of statement.matchAll(MENTION)) {
    const name = unquoted(table);
    const relation = relations.find((r) => r.name === name && (schema ? r.schema === unquoted(schema) : r.isVisible));
    if (relation) found.set(name, relation).set(unquoted(alias ?? table), relation);
  }
  return found;
}

const columnOptions = (relation: Relation): Completion[] =>
  relation.columns.map(({ name, sql, type }) => ({ label: name, apply: sql, detail: type, boost: 20 }));

function relationOption(relation: Relation, withSchema: boolean): Completion {
  const apply = withSchema ? relation.sql : bareName(relation);
  const detail = relation.isVisible ? KIND_NAMES[relation.kind] : `in ${relation.schema}`;
  return { label: relation.name, apply, detail, boost: relation.isSystem ? -20 : 10 };
}

const keywords = keywordCompletionSource(DIALECT, false, (label) => ({ label }));

async function complete(context: CompletionContext, session?: Session): Promise<CompletionResult | null> {
  const text = context.state.doc.toString();
  const span = statementAt(text, context.pos) ?? { from: context.pos, to: context.pos };
  const from = context.matchBefore(/[\w$\u0080-\uffff]*/)?.from ?? context.pos;
  const last = [...tokens(text.slice(Math.min(span.from, from), context.pos))].at(-1)?.kind;
  if (last !== undefined && ['comment', 'string', 'quoted', 'number'].includes(last)) return null;

  const before = text.slice(Math.max(span.from, from - 200), from);
  const qualifier = QUALIFIER.exec(before)?.[1];
  if (from === context.pos && qualifier === undefined && !context.explicit) return null;
  const relations = seenFrom(session?.state.value, catalog.value.relations ?? []);
  const inUse = mentioned(text.slice(span.from, span.to), relations);
  const result = (options: Completion[]) => ({ from, options, validFor: /^[\w$\u0080-\uffff]*$/ });

  if (qualifier !== undefined) {
    const name = unquoted(qualifier);
    const relation = inUse.get(name) ?? relations.find((r) => r.isVisible && r.name === name);
    if (relation) return result(columnOptions(relation));
    return result(relations.filter((r) => r.schema === name).map((r) => relationOption(r, false)));
  }
  if (/\b(from|join|update|into|table|truncate)\s+$/i.test(before)) {
    return result(relations.map((relation) => relationOption(relation, true)));
  }
  return result([
    ...[...new Set(inUse.values())].flatMap(columnOptions),
    ...((await keywords(context))?.options ?? []),
  ]);
}

export const sqlLanguage = (session?: Session) => [
  DIALECT.language,
  DIALECT.language.data.of({ autocomplete: (context: CompletionContext) => complete(context, session) }),
];
