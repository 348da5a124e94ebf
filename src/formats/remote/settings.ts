// Configuration and content negotiation, for threads that decode no request bodies.
export * from './config.ts';
export { type FederateFormat, federateContentType, negotiateFederateFormat } from './federate/format.ts';
