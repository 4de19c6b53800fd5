import { useId, type ComponentProps, type FormEvent, type ReactNode } from "react";

export function Input({ label, ...props }: { readonly label: string } & ComponentProps<"input">): ReactNode {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <input id={id} autoComplete="off" autoCapitalize="off" spellCheck={false} {...props} />
    </div>
  );
}

type SelectProps = ComponentProps<"select"> & {
  readonly label: string;
  /** Values, or pairs of a value and its text. */
  readonly options: readonly (string | readonly [string, string])[];
};

export function Select({ label, options, ...props }: SelectProps): ReactNode {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <select id={id} {...props}>
        {options
          .map((option) => (typeof option === "string" ? [option, option] : option))
          .map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
      </select>
    </div>
  );
}

/** An `onSubmit` handler that calls `handle` with a function that returns a field's trimmed value. */
export function submitting(handle: (field: (name: string) => string) => Promise<void>) {
  return (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const data = new FormData(event.currentTarget);
    void handle((name) => ((data.get(name) as string | null) ?? "").trim());
  };
}
