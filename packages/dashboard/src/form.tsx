/** A form that sends one request, and shows its error. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from './request.js';

export type Values = Readonly<Partial<Record<string, string>>>;

interface FormProps {
  /** The text of its button. */
  readonly action: string;
  /** Gets the fields that are not empty. */
  readonly run: (values: Values) => Promise<unknown>;
  readonly hasFocus?: boolean;
  readonly isDestructive?: boolean;
  readonly children: ComponentChildren;
}

export function Form({ action, run, hasFocus = false, isDestructive = false, children }: FormProps): JSX.Element {
  const element = useRef<HTMLFormElement>(null);
  const [state, setState] = useState<{ readonly isBusy: boolean; readonly problem?: string }>({ isBusy: false });
  useEffect(() => {
    if (hasFocus) element.current?.querySelector('input')?.focus();
  }, []);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const values: Record<string, string> = {};
    new FormData(form).forEach((value, name) => {
      if (typeof value === 'string' && value !== '') values[name] = value;
    });
    setState({ isBusy: true });
    try {
      await run(values);
      for (const input of form.querySelectorAll('input')) input.value = '';
      setState({ isBusy: false });
    } catch (error) {
      setState({ isBusy: false, problem: messageOf(error) });
    }
  };
  return (
    <form
      ref={element}
      class="form"
      method="post"
      onSubmit={(event) => {
        event.preventDefault();
        if (!state.isBusy) void submit(event.currentTarget);
      }}
    >
      {children}
      <button class={isDestructive ? 'primary destructive' : 'primary'} aria-busy={state.isBusy}>
        {action}
      </button>
      {state.problem && (
        <p class="danger" role="alert">
          {state.problem}
        </p>
      )}
    </form>
  );
}

interface FieldProps {
  readonly label: string;
  readonly name: string;
  readonly type?: 'password';
  readonly autocomplete?: string;
  readonly placeholder?: string;
  readonly defaultValue?: string;
  readonly required?: boolean;
  /** The id of a `datalist`. */
  readonly list?: string;
}

export function Field({ label, type, list, ...input }: FieldProps): JSX.Element {
  const kind = type ? { type } : list ? { list } : {};
  return (
    <label>
      {label}
      <input autocomplete="off" autocapitalize="none" spellcheck={false} {...input} {...kind} />
    </label>
  );
}
