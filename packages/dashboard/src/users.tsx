/** The Users page, on which root manages users, roles and named tokens. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ActionButton } from './action.js';
import { Field, Form, type Values } from './form.js';
import { count } from './format.js';
import { abilities, type Ability, type Grant, showKeysOf, useMe } from './me.js';
import { requestJson, send } from './request.js';
import { usePolled } from './section.js';

/** Of each list. A filter finds the others. */
const ROWS_MAX = 50;

interface Rights {
  readonly users: readonly {
    readonly name: string;
    readonly roles: readonly string[];
    readonly hasPassword: boolean;
  }[];
  readonly roles: readonly Role[];
  readonly tokens: readonly {
    readonly name: string;
    readonly user: string;
    readonly createdAt: string;
    readonly expiresAt?: string;
  }[];
}

interface Role {
  readonly name: string;
  readonly abilities: readonly Ability[];
  readonly grants: readonly Grant[];
}

interface Props {
  readonly rights: Rights;
}

/** Sends a change below `/auth/`. Without a body, it deletes. */
async function change(path: string, body?: object): Promise<void> {
  await send(body === undefined ? 'DELETE' : 'POST', `/auth/${path}`, body);
}

async function readRights(): Promise<Rights> {
  const read = (name: keyof Rights): Promise<Rights> => requestJson(`/auth/${name}`);
  const [{ users }, { roles }, { tokens }] = await Promise.all([read('users'), read('roles'), read('tokens')]);
  return { users, roles, tokens };
}

export function Users(): JSX.Element {
  const { enabled } = useMe();
  const [rights, problem] = usePolled(readRights);
  if (rights === undefined) return <p>{problem ?? 'Loading …'}</p>;
  return (
    <div class="rights">
      {problem && <p class="danger">{problem}</p>}
      {!enabled && (
        <p class="panel degraded">
          Rights are off: everybody may do everything. To turn them on: <code>kvorum auth enable</code>
        </p>
      )}
      <UserList rights={rights} />
      <RoleList rights={rights} />
      <TokenList rights={rights} />
      <datalist id="roles">
        {rights.roles.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </div>
  );
}

function UserList({ rights }: Props): JSX.Element {
  const add = ({ role, ...user }: Values) => change('users', { ...user, roles: role === undefined ? [] : [role] });
  const row = ({ name, roles, hasPassword }: Rights['users'][number]): JSX.Element => {
    const path = `users/${encodeURIComponent(name)}`;
    return (
      <Row key={name} name={name} note={`${roles.join(', ') || 'no role'}${hasPassword ? '' : '; no password'}`}>
        {roles.map((role) => (
          <Removable
            key={role}
            text={`role ${role}`}
            title={`Take ${role} from ${name}`}
            path={`${path}/revoke`}
            body={{ role }}
          />
        ))}
        <Form action="Give role" run={(values) => change(`${path}/grant`, values)}>
          <Field label="Role" name="role" list="roles" required />
        </Form>
        <Form action="Set password" run={(values) => change(`${path}/password`, values)}>
          <Field label="New password" name="password" type="password" autocomplete="new-password" required />
        </Form>
        <Remove title={`Delete the user ${name} and their tokens`} path={path}>
          Delete user
        </Remove>
      </Row>
    );
  };
  return (
    <List title="Users" items={rights.users} row={row}>
      <Form action="Add user" run={add}>
        <Field label="Name" name="name" required />
        <Field label="Password" name="password" type="password" autocomplete="new-password" placeholder="none" />
        <Field label="Role" name="role" list="roles" placeholder="none" />
      </Form>
    </List>
  );
}

function RoleList({ rights }: Props): JSX.Element {
  const row = ({ name, ...role }: Role): JSX.Element => {
    if (name === 'root')
      return (
        <Row key={name} name={name} note="everything">
          This role cannot be changed.
        </Row>
      );
    const path = `roles/${encodeURIComponent(name)}`;
    const all = [
      ...role.abilities.map((ability) => ({ text: ability, right: { ability } })),
      ...role.grants.map((right) => ({ text: `${right.access} ${showKeysOf(right)} in ${right.keyspace}`, right })),
    ];
    const shown = all
      .slice(0, 3)
      .map(({ text }) => text)
      .join(', ');
    return (
      <Row
        key={name}
        name={name}
        note={all.length > 3 ? `${shown} and ${count(all.length - 3)} more` : shown || 'nothing'}
      >
        {name === 'anonymous' && <p>This role applies to everybody without credentials.</p>}
        {all.map(({ text, right }) => (
          <Removable
            key={text}
            text={text}
            title={`Take “${text}” from ${name}`}
            path={`${path}/revoke`}
            body={right}
          />
        ))}
        <GrantForm run={(right) => change(`${path}/grant`, right)} />
        {name !== 'anonymous' && (
          <Remove title={`Delete the role ${name}`} path={path}>
            Delete role
          </Remove>
        )}
      </Row>
    );
  };
  return (
    <List title="Roles" items={rights.roles} row={row}>
      <Form action="Add role" run={(values) => change('roles', values)}>
        <Field label="Name" name="name" required />
      </Form>
    </List>
  );
}

function GrantForm({ run }: { readonly run: (right: object) => Promise<void> }): JSX.Element {
  const [right, setRight] = useState('read');
  const [keys, setKeys] = useState('prefix');
  const isAbility = abilities.some((ability) => ability === right);
  const grant = (values: Values) =>
    run(isAbility ? { ability: right } : { access: right, ...(keys === 'all keys' ? { prefix: '' } : {}), ...values });
  return (
    <Form action="Grant" run={grant}>
      <Choice label="Right" options={['read', 'write', 'readwrite', ...abilities]} value={right} onChange={setRight} />
      {!isAbility && (
        <>
          <Choice label="On" options={['prefix', 'key', 'range', 'all keys']} value={keys} onChange={setKeys} />
          {keys === 'prefix' && <Field label="Prefix" name="prefix" required />}
          {keys === 'key' && <Field label="Key" name="key" required />}
          {keys === 'range' && <Field label="From" name="from" required />}
          {keys === 'range' && <Field label="Before" name="to" placeholder="no end" />}
          <Field label="Keyspace" name="keyspace" placeholder="default" />
        </>
      )}
    </Form>
  );
}

function TokenList({ rights }: Props): JSX.Element {
  const [created, setCreated] = useState<{ readonly name: string; readonly token: string }>();
  const row = ({ name, user, createdAt, expiresAt }: Rights['tokens'][number]): JSX.Element => {
    const path = `tokens/${encodeURIComponent(name)}?user=${encodeURIComponent(user)}`;
    const end = expiresAt === undefined ? '' : `, valid until ${new Date(expiresAt).toLocaleString()}`;
    const text = `${name} of ${user}, created ${new Date(createdAt).toLocaleString()}${end}`;
    return <Removable key={path} text={text} title={`Revoke the token ${name} of ${user}`} path={path} />;
  };
  return (
    <List title="Tokens" items={rights.tokens} row={row}>
      <Form
        action="Create token"
        run={async ({ ttl, ...values }) =>
          setCreated(await (await send('POST', '/auth/tokens', ttl ? { ...values, ttl } : values)).json())
        }
      >
        <Field label="Name" name="name" required />
        <Field label="User" name="user" required />
        <Field label="Time to live" name="ttl" placeholder="90d, or empty" />
      </Form>
      {created && (
        <p class="conflict" role="status">
          Copy the token {created.name} now. It is not shown again: <code>{created.token}</code>
        </p>
      )}
    </List>
  );
}

interface ListProps<Item> {
  readonly title: string;
  readonly items: readonly Item[];
  readonly row: (item: Item) => JSX.Element;
  /** The form that adds one. */
  readonly children: ComponentChildren;
}

function List<Item extends { readonly name: string }>({ title, items, row, children }: ListProps<Item>): JSX.Element {
  const [filter, setFilter] = useState('');
  const found = items.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()));
  return (
    <section class="panel" aria-label={title}>
      <h2>{title}</h2>
      {(items.length > ROWS_MAX || filter !== '') && (
        <input
          type="search"
          aria-label="Filter by name"
          placeholder="Filter by name"
          onInput={({ currentTarget }) => setFilter(currentTarget.value)}
        />
      )}
      {found.slice(0, ROWS_MAX).map(row)}
      {found.length > ROWS_MAX && <p class="quiet">and {count(found.length - ROWS_MAX)} more</p>}
      {children}
    </section>
  );
}

/** Its contents exist only while it is open, because a role can have a thousand grants. */
function Row({
  name,
  note,
  children,
}: {
  readonly name: string;
  readonly note: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <b>{name}</b> <span class="quiet">{note}</span>
      </summary>
      {isOpen && <div>{children}</div>}
    </details>
  );
}

interface RemoveProps {
  readonly title: string;
  readonly path: string;
  readonly body?: object;
}

function Remove({
  title,
  path,
  body,
  ...button
}: RemoveProps & { readonly children: string; readonly 'aria-label'?: string }): JSX.Element {
  return (
    <ActionButton class="destructive" title={title} question={`${title}?`} run={() => change(path, body)} {...button} />
  );
}

function Removable({ text, ...remove }: RemoveProps & { readonly text: string }): JSX.Element {
  return (
    <p class="removable">
      <span>{text}</span>
      <Remove aria-label={`Revoke ${text}`} {...remove}>
        Revoke
      </Remove>
    </p>
  );
}

interface ChoiceProps {
  readonly label: string;
  readonly options: readonly string[];
  readonly value: string;
  readonly onChange: (value: string) => void;
}

function Choice({ label, options, value, onChange }: ChoiceProps): JSX.Element {
  return (
    <label>
      {label}
      <select value={value} onChange={({ currentTarget }) => onChange(currentTarget.value)}>
        {options.map((option) => (
          <option key={option}>{option}</option>
        ))}
      </select>
    </label>
  );
}
