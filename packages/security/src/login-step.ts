import type { LoginStep } from '@lockstep/api';

/** Gets the steps of a login in their order. A step can fail without ending the login, if another server answers. */
export type LoginTrace = (step: LoginStep) => void;
