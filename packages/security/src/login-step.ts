/** One step of an LDAP or token login, as `lockstep users test` prints it. */
export interface LoginStep {
  /** Such as `name`, `server`, `bind`, `entry`, `password` or `groups`. */
  readonly step: string;
  /** The result of the step, or the cause of its failure, as plain text. It never contains a passcode. */
  readonly detail: string;
  readonly failed: boolean;
}

/** Gets the steps of a login in their order. A step can fail without ending the login, if another server answers. */
export type LoginTrace = (step: LoginStep) => void;
