export { type DocumentKind, DocumentStore } from './document_store.ts';
export { consumerOf, entryName, Owners, type Ownership, restoredOwnership } from './owners.ts';
