/** What a credential proved. Sessions store it, so it holds no secret. */
export type Identity =
  | { readonly via: 'token'; readonly sha256: string }
  /** `hashDigest` ends the session when the password changes. */
  | { readonly via: 'password'; readonly name: string; readonly hashDigest: string }
  | { readonly via: 'certificate'; readonly names: readonly string[] }
  | {
      readonly via: 'oidc';
      readonly name: string;
      readonly issuer: string;
      readonly groups: readonly string[];
      readonly noGroupReason?: string;
    };
