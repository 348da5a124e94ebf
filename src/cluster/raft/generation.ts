/**
 * Each recovery from a lost quorum starts a new generation of the Raft group, at a term that no earlier generation can
 * reach by elections. Raft itself then replaces every older log by the new group's snapshot.
 */
export const termsPerGeneration = 1_000_000_000;

export const generationOf = (term: number): number => Math.floor(term / termsPerGeneration);
