export { type DocumentKind, DocumentStore } from './document_store.ts';
export { Inventory, type OwnerSummary } from './inventory.ts';
export {
  asOneOwner,
  consumerOf,
  entryName,
  freeId,
  Owners,
  type Ownership,
  ownerIdOf,
  restoredOwnership,
} from './owners.ts';
