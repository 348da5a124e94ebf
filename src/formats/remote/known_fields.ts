/**
 * The numbers of the fields that are decoded, by message of the remote protocols. Such a field with another wire type
 * is an error, as in Prometheus: skipping it would acknowledge data that was not stored.
 */
export const knownFields = {
  writeRequest: [1, 3],
  series: [1, 2, 3, 4],
  label: [1, 2],
  sample: [1, 2],
  exemplar: [1, 2, 3],
  metadata: [1, 2, 4, 5],
  histogram: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16],
  span: [1, 2],
  series2: [1, 2, 3, 4, 5, 6],
  metadata2: [1, 3, 4],
  readRequest: [1, 2],
  query: [1, 2, 3],
  matcher: [1, 2, 3],
} as const;
