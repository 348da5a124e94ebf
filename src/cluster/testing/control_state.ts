/** The real state machine, for the tests of modules that keep entries in it. */
export { ControlState } from '../control/control_state.ts';
