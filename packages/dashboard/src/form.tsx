/** A form that runs one action, and shows why it did not work. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { act, type Action, ActionButton } from './action.js';

export type Values = Readonly<Partial<Record<string, string>>>;

interface FormProps {
  /** The text of its button. */
  readonly action: string;
  /** That of its {@link Action}, if the button's text does not name the target. */
  readonly title?: string;
  readonly question?: (values: Values) => Action['question'];
  /** Gets the fields that are not empty. */
  readonly run: (values: Values) => ReturnType<Action['run']>;
  readonly hasFocus?: boolean;
  readonly isDestructive?: boolean;
  readonly children: ComponentChildren;
}

export function Form({
  action,
  title = action,
  question,
  run,
  hasFocus,
  isDestructive,
  children,
}: FormProps): JSX.Element {
  const element = useRef<HTMLFormElement>(null);
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    if (hasFocus) element.current?.querySelector('input')?.focus();
  }, []);
  const submit = (form: HTMLFormElement): Promise<void> => {
    const values: Record<string, string> = {};
    new FormData(form).forEach((value, name) => {
      if (typeof value === 'string' && value !== '') values[name] = value;
    });
    const runAndClear = async (): ReturnType<Action['run']> => {
      setProblem(undefined);
      const done = await run(values);
      // What the user has typed in the meantime stays.
      for (const input of form.querySelectorAll('input'))
        if (input.type === 'file' || input.value === values[input.name]) input.value = input.defaultValue;
      return done;
    };
    return act({ title, question: question?.(values), run: runAndClear }, (text) => {
      setProblem(text);
      return form.checkVisibility();
    });
  };
  return (
    <form
      ref={element}
      class="form"
      method="post"
      onSubmit={(event) => {
        event.preventDefault();
        void submit(event.currentTarget);
      }}
    >
      {children}
      <ActionButton title={title} class={isDestructive ? 'primary destructive' : 'primary'}>
        {action}
      </ActionButton>
      {problem && <Problem text={problem} />}
    </form>
  );
}

/** Scrolls into view when it appears. */
export function Problem({ text }: { readonly text: string }): JSX.Element {
  const element = useRef<HTMLParagraphElement>(null);
  useEffect(() => {
    element.current?.scrollIntoView({ block: 'nearest' });
  }, [text]);
  return (
    <p ref={element} class="danger" role="alert">
      {text}
    </p>
  );
}

/** Whether leaving the page would lose what the user has typed into a {@link Form}. */
export function hasTypedText(): boolean {
  const fields = document.querySelectorAll<HTMLInputElement | HTMLTextAreaElement>('.form :is(input, textarea)');
  return [...fields].some(({ value, defaultValue }) => value !== defaultValue);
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
  readonly onInput?: (event: { readonly currentTarget: HTMLInputElement }) => void;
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
