/** Setting a password: root for anybody, and every user for themselves. */
import type { JSX } from 'preact';
import { Field, Form, type Values } from './form.js';
import { send } from './request.js';

export function PasswordForm({ user }: { readonly user: string }): JSX.Element {
  const run = async (values: Values): Promise<string> => {
    await send('POST', `/auth/users/${encodeURIComponent(user)}/password`, { password: passwordIn(values) });
    return `The password of ${user} is set.`;
  };
  const question = ({ password, again }: Values): string | undefined =>
    password === again ? `Replace the password of ${user}? This ends all their sign-ins.` : undefined;
  return (
    <Form action="Set password" title={`Set the password of ${user}`} question={question} run={run}>
      <PasswordFields label="New password" required />
    </Form>
  );
}

export function PasswordFields({
  label,
  ...field
}: {
  readonly label: string;
  readonly required?: boolean;
}): JSX.Element {
  return (
    <>
      <Field label={label} name="password" type="password" autocomplete="new-password" {...field} />
      <Field label="Repeat it" name="again" type="password" autocomplete="new-password" {...field} />
    </>
  );
}

/** Throws unless both {@link PasswordFields} have the same text. */
export function passwordIn({ password, again }: Values): string | undefined {
  if (password !== again) throw new Error('The two passwords differ. Type both again.');
  return password;
}
