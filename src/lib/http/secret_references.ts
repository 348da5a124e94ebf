/** Finds `password_ref` and its siblings, which need a secret manager that Torchring does not have. */

const referenceField = /^(?:ca|cert|key|username|password|credentials|clientSecret|clientCertificateKey)Ref$/;

/** One sentence per kind of reference that is set anywhere in a decoded configuration. */
export function secretReferenceWarnings(config: object): string[] {
  const names = new Set<string>();
  const sections = new Set<object>([config]);
  for (const section of sections) {
    for (const [field, value] of Object.entries(section)) {
      if (typeof value === 'object' && value !== null) sections.add(value);
      else if (value && referenceField.test(field)) names.add(field.replace(/[A-Z]/g, '_$&').toLowerCase());
    }
  }
  return [...names].map((name) => `${name} has no effect: use ${name.replace(/ref$/, 'file')}`);
}
