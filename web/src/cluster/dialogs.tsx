// The dialogs that add, drain and remove a node, and move the lead.
import { useState } from 'preact/hooks';
import type { Task } from '../api/task';
import { shellWord } from '../lib/format';
import { Button, Field, Input } from '../ui/controls';
import { Dialog, FormDialog } from '../ui/dialog';
import { copyText } from '../ui/toast';

const ORDERS = {
  switchover: {
    verb: 'Switch over',
    title: (node: number) => `Make node ${node} the leader?`,
    query: 'select rustdb_switchover($1)',
    effect: 'The connections to the present leader are closed, and their open transactions end.',
  },
  drain: {
    verb: 'Drain',
    title: (node: number) => `Drain node ${node}?`,
    query: 'select rustdb_drain_node($1)',
    effect:
      'It gives up the lead, passes its vote to a learner if there is one, and sends its clients to other nodes. Its share of the shards moves to the other nodes.',
  },
  resume: {
    verb: 'Resume',
    title: (node: number) => `Put node ${node} back in service?`,
    query: 'select rustdb_drain_node($1, false)',
    effect: 'It gets clients again, and a vote if one is free.',
  },
  remove: {
    verb: 'Remove',
    title: (node: number) => `Remove node ${node}?`,
    query: 'select rustdb_remove_node($1)',
    effect: 'Its server stops. It can return only with a new token and an empty directory.',
  },
};

export interface Order {
  kind: keyof typeof ORDERS;
  node: number;
}

export function OrderDialog({ order, onClose }: { order: Order; onClose: () => void }) {
  const { verb, title, query, effect } = ORDERS[order.kind];
  return (
    <FormDialog
      isDangerous={order.kind === 'remove'}
      title={title(order.node)}
      verb={verb}
      action={(task) => task.execute(query, [String(order.node)])}
      onClose={onClose}
    >
      <p>{effect}</p>
    </FormDialog>
  );
}

export interface Invited {
  address: string;
  token: string;
}

export function Invitation({ address, token, onClose }: Invited & { onClose: () => void }) {
  return (
    <Dialog wide title="Start the new node" onClose={onClose}>
      <div class="dialog-body">
        <p>
          Save this token on the new machine as <code>token</code>. It is shown only now, admits one node within an
          hour, and gives that node all data.
        </p>
        <pre>{token}</pre>
        <pre>{`rustdb serve --data DIR --cluster ${shellWord(address)} --join token`}</pre>
      </div>
      <footer>
        <Button icon="copy" kind="primary" onClick={() => copyText(token)}>
          Copy the token
        </Button>
      </footer>
    </Dialog>
  );
}

export function AddNode({ onInvited, onClose }: { onInvited: (invited: Invited) => void; onClose: () => void }) {
  const [address, setAddress] = useState('');
  const invite = async (task: Task) => {
    const { rows } = await task.execute('select rustdb_add_node($1)', [address]);
    onInvited({ address, token: String(rows[0]?.[0]) });
  };
  return (
    <FormDialog title="Add a node" verb="Make a token" action={invite} onClose={onClose}>
      <Field label="Address at which the other nodes reach it">
        <Input placeholder="HOST:PORT" value={address} onChange={setAddress} />
      </Field>
    </FormDialog>
  );
}
