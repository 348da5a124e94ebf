export { DirectoryStore } from './directory_store.ts';
export { ArchivedError, type Bucket, type ObjectStore, type StoredObject } from './object_store.ts';
export { bucketUrlForms, isBucketUrl, openBucket } from './open.ts';
export { s3Endpoint, usesPathStyle } from './s3_addressing.ts';
export type { S3Options } from './s3_driver.ts';
