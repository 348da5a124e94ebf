/** Preloaded into test files, so that a property test without its own seed draws the same cases in every run. */
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['TORCHRING_SEED'] ?? 1) });
