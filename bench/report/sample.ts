/** The measurements of one program in one round. */
export interface Sample<Section extends string = string> {
  /** The benchmark section, which can be run on its own. */
  readonly section: Section;
  /** Describes the load and size. Samples of the same case are compared. */
  readonly case: string;
  /** The server or client. */
  readonly server: string;
  readonly round: number;
  readonly values: Readonly<Record<string, number>>;
}

/** A column of a section's report. */
export interface Figure {
  readonly key: string;
  readonly title: string;
  readonly digits: number;
  /** Whether the report also shows its ratio to each reference in the same run. */
  readonly compared: boolean;
}

/** A program that the others are compared with. */
export interface Reference {
  readonly server: string;
  /** The title of the ratio column. */
  readonly sign: string;
}
