/** A stand-in for Oracle Cloud's APIs and an instance's metadata service. It verifies the signature of each request. */
import { createPublicKey, hash, type KeyObject, verify, X509Certificate } from 'node:crypto';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import type { ProviderHandler, ProviderRequest } from './provider.ts';
import { refuse } from './server_apis.ts';

export const tenancy = 'ocid1.tenancy.oc1..t';

/** Self-signed, for tests only. Its subject has `OU=opc-tenant:` and the tenancy. */
const instanceCertificate = `-----BEGIN CERTIFICATE-----
MIIDuzCCAqOgAwIBAgIUWByPfeAgTvBkcEMvT/6pry6krgowDQYJKoZIhvcNAQEL
BQAwbDEgMB4GA1UEAwwXb2NpZDEuaW5zdGFuY2Uub2MxLnRlc3QxHjAcBgNVBAsM
FW9wYy1jZXJ0dHlwZTppbnN0YW5jZTEoMCYGA1UECwwfb3BjLXRlbmFudDpvY2lk
MS50ZW5hbmN5Lm9jMS4udDAgFw0yNzAxMDQyMDIxMjlaGA8yMTI2MTIxMTIwMjEy
OVowbDEgMB4GA1UEAwwXb2NpZDEuaW5zdGFuY2Uub2MxLnRlc3QxHjAcBgNVBAsM
FW9wYy1jZXJ0dHlwZTppbnN0YW5jZTEoMCYGA1UECwwfb3BjLXRlbmFudDpvY2lk
MS50ZW5hbmN5Lm9jMS4udDCCASIwDQYJKoZIhvcNAQEBBQADggEPADCCAQoCggEB
ALP8gthhcZAJM8WXfKe2pgXnKr3Fzpo1LBbc/9VlQyQzlE4XiO8nzW11Lkqj7UQ6
FZdV+aaMm/3O/50sJfGL73DVSbQ9nZYGSDzjMvocR/KXMZ4Xlaniw1b+HCvFdSzr
glx5gXMYMKru69ZziGawzPVD93MdAi6Y5QuYWNkIgRv0yLaW3JOMA43PQknVzV8h
rDo7rHRJbwpL60fDrpwx+X6BxmJWSZ8VOmbwPOUedNK8y+4i2TdVy7RXnUNt9nsi
SpZSwQBj8Xx6lOHK/QAjOzky9NMHlWKn2eLEQrmfF/gWmwDYi4nD16ZhOQbNW8NW
DotsdsB4sXJEtYHQBS2gFMUCAwEAAaNTMFEwHQYDVR0OBBYEFCF3ufMPw2rOAc1r
/3/zEa1VwGsTMB8GA1UdIwQYMBaAFCF3ufMPw2rOAc1r/3/zEa1VwGsTMA8GA1Ud
EwEB/wQFMAMBAf8wDQYJKoZIhvcNAQELBQADggEBAFzmdT/UIfJwaKOE5nAdKSEO
ySf4WCr6Wnil9Fvdv1JzMOkKkPqxGXjW3IotlHUc44+TzQ96PUunqVdQD8RWxe6y
f3LKgjij8fxoYVRKvEpSKHqYIbJ5AdXR44rGtd7x6/5DtaVfQRcHeZviL4uDUJP6
Lms/Hc/2ZtrYK2gkNoaIyBXyyhcz8fFMqknGeElR8Cci8gO/0hdu59U4NcX4qvWb
a3kRqqRDeBsWTJ5QMROxK+tcv0glTdbLAryqC6lBkGFs0n0FMv5tbXgOiUcMm8TN
MfUwArMNK3wLXvd98T+xzLQL2Y4TSQY3gV6YQGYRQXdhF9XlBpXZxLj+sxhTB8w=
-----END CERTIFICATE-----`;
const instanceKey = `-----BEGIN PRIVATE KEY-----
MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQCz/ILYYXGQCTPF
l3yntqYF5yq9xc6aNSwW3P/VZUMkM5ROF4jvJ81tdS5Ko+1EOhWXVfmmjJv9zv+d
LCXxi+9w1Um0PZ2WBkg84zL6HEfylzGeF5Wp4sNW/hwrxXUs64JceYFzGDCq7uvW
c4hmsMz1Q/dzHQIumOULmFjZCIEb9Mi2ltyTjAONz0JJ1c1fIaw6O6x0SW8KS+tH
w66cMfl+gcZiVkmfFTpm8DzlHnTSvMvuItk3Vcu0V51DbfZ7IkqWUsEAY/F8epTh
yv0AIzs5MvTTB5Vip9nixEK5nxf4FpsA2IuJw9emYTkGzVvDVg6LbHbAeLFyRLWB
0AUtoBTFAgMBAAECggEAGt6/yf4CLjaxe/Y5rfAeqRLx1pMJXQxDIMativYrJ+Rr
Z50r3Ehc6tJrrsj6Sw1A2+8B7lNflmyozJYitAToIjg1YKsyM4uMjUp9+cjvFNBt
n+R1e39XGk2ldwNrkuE1/QhGwyABZAN3QfTNkEck0hjrgEv8X2iECU8dNImIfNu1
lSOJ+4/BgYEFK98aj+v9H4SSz4QiSixA4qOb5PnF2YUYC1JEywPG2sUSmiCA8Bl6
mVjksp9P8VnE5VYD8fbIBINyn7nUY+fr7sMteiHnOXEXDTnv0I8Y9oxnPNrDJEr6
yaY23yARYbR7ik46/ixN+rN2LtWnoNvkOsG6DR1tAQKBgQD7hS/4eqauNLUzQQvV
vIVreMPD4OYeKMTwzVL0VlJaabWFqQCDo7jjaGbWyG/LN1GGKf6FOde5IXRiOGFg
DyitsBfEXcPMSxc06lyuned8WOWI435W/17mzJ3cIfLQ+Axo2K2zV3PhMyT+uvGk
eL0JVkXfc1pN/oXLw0c43DotKQKBgQC3MSnKyvuZIpy1vEZYXf2qKXTqxXGApolp
B2fD4uzxrVDr8B3hrvGJeo+/TcqhoxnGolmL/w/nBIEa1MI+t3f9upnU/ZBWpun5
A83a6KJHDo3hMx78YuUQPmiarjoyguoxnf0y5vwC9oke6CzLRWIRyvy0IKRk9M4P
dR21iEECPQKBgGKIWLSVB/sy9tFvZ/2BbxsdIkP4NO4Xtp9HMHo73uNAijYkcOkh
GGsuGSuHNhR8RVmz1dvHPzVtX7SitbL1/U+drpHk0bGUsTCvp0NY5LiX8sPfqzzV
qg3sluMIAaHPqrzgNZwOZH0SlimcftGZ4yRnQdQ50mS/kxayF5K0462RAoGAeOn5
VMIfyRbgas/neoInYT5VznQeE7VYczuREOliTa6BAAoQHxsyj/SWlsWI3qFh7QrR
oibrXydI8+XEhFLi31VgHgZzU85+Fn+dS0VLfy0rFp6AcEPyP4OB1b7z6M0iOTe3
nPZ7FpWVMhI7JrwYG/hoTZhSCdTPgcJipqRVjF0CgYEAw6LpnjVxbEd9dZJuM+mT
2XNwlgJQa7YZvJYMe9H790Te896uwfGDN3i4cMwIR2vx16GTPiI/RP8y00vD31qi
lnkJbD/5E2vGX33fQpn/F5GxFeCbiApAv3zsQyEWRb1fBV4Ztvj2CRCAtvjfsZQy
BPFpLK3QSuzES4zA6jOzSwg=
-----END PRIVATE KEY-----`;

const metadata: Record<string, unknown> = {
  'instance/regionInfo': { regionIdentifier: 'us-phoenix-1', realmDomainComponent: 'oraclecloud.com' },
  'identity/cert.pem': instanceCertificate,
  'identity/key.pem': instanceKey,
  'identity/intermediate.pem': firstIdentity.cert,
};

const active = (id: string) => ({ id, lifecycleState: 'ACTIVE' });
const attached = (instanceId: string, vnicId: string, lifecycleState = 'ATTACHED') => ({
  instanceId,
  vnicId,
  lifecycleState,
});
const web = {
  id: 'web',
  compartmentId: 'shop',
  displayName: 'Web',
  lifecycleState: 'RUNNING',
  shape: 'VM.Standard.E4.Flex',
  availabilityDomain: 'x:PHX-AD-1',
  faultDomain: 'FAULT-DOMAIN-2',
  region: 'phx',
  imageId: 'image',
  freeformTags: { 'cost-center': '7' },
  definedTags: { 'Oracle-Tags': { 'created.by': 'me', size: 1.5, on: false, list: [1], none: null } },
};

/** By resource and compartment. The children of `closed` are forbidden. */
const lists: Record<string, Record<string, object[]>> = {
  compartments: {
    [tenancy]: [{ id: 'deleted', lifecycleState: 'DELETED' }, active('closed'), active('teams')],
    teams: [active('shop')],
    shop: [],
  },
  instances: {
    [tenancy]: [],
    closed: [{ id: 'six', compartmentId: 'closed' }],
    teams: [],
    shop: [{ id: 'terminated' }, web, { id: 'public', compartmentId: 'shop' }],
  },
  vnicAttachments: {
    closed: [attached('six', 'six')],
    shop: [
      attached('terminated', 'public', 'DETACHED'),
      attached('web', 'secondary'),
      attached('web', 'web'),
      attached('public', 'public'),
    ],
  },
};
const vnics: Record<string, object> = {
  secondary: { isPrimary: false, privateIp: '127.0.3.1' },
  web: { isPrimary: true, privateIp: '127.0.2.1', publicIp: '127.0.1.1', hostnameLabel: 'www' },
  public: { isPrimary: true, privateIp: null, publicIp: '127.0.1.2' },
  six: { isPrimary: true, ipv6Addresses: ['2001:db8::2', '2001:db8::1'] },
};

function isSigned(request: ProviderRequest, required: string, keyOf: (id: string) => KeyObject | undefined) {
  const { method, target, headers } = request;
  const form = /^Signature version="1",headers="(.*)",keyId="(.*)",algorithm="rsa-sha256",signature="(.*)"$/;
  const [, names, keyId = '', signature = ''] = form.exec(headers.authorization ?? '') ?? [];
  const values: Record<string, unknown> = {
    ...headers,
    '(request-target)': `${method.toLowerCase()} ${target}`,
  };
  const lines = required.split(' ').map((name) => `${name}: ${values[name]}`);
  const key = keyOf(keyId);
  const isRecent = Math.abs(Date.parse(headers.date ?? '') - Date.now()) < 300_000;
  if (!key || names !== required || !isRecent) return false;
  return verify('sha256', Buffer.from(lines.join('\n')), key, Buffer.from(signature, 'base64'));
}

/** Issues a token for the instance's certificate, and adds its key to `keys`. */
function issueToken(request: ProviderRequest, keys: Map<string, KeyObject>): object | undefined {
  const { certificate, publicKey, intermediateCertificates, fingerprintAlgorithm } = JSON.parse(request.body);
  const leaf = new X509Certificate(instanceCertificate);
  const keyId = `${tenancy}/fed-x509-sha256/${hash('sha256', leaf.raw).match(/../g)?.join(':')}`;
  const bare = (pem: string): string => pem.replace(/-----.*-----|\n/g, '');
  const required = 'date (request-target) content-length content-type x-content-sha256';
  const isValid =
    isSigned(request, required, (id) => (id === keyId ? leaf.publicKey : undefined)) &&
    request.headers['x-content-sha256'] === hash('sha256', request.body, 'base64') &&
    certificate === bare(instanceCertificate) &&
    intermediateCertificates.join() === bare(firstIdentity.cert) &&
    fingerprintAlgorithm === 'SHA256';
  if (!isValid) return undefined;
  const claims = JSON.stringify({ exp: Math.floor(Date.now() / 1000) + 1200 });
  const token = `e30.${Buffer.from(claims).toString('base64url')}.${hash('sha1', publicKey)}`;
  keys.set(
    `ST$${token}`,
    createPublicKey({ key: Buffer.from(publicKey, 'base64'), format: 'der', type: 'spki' }),
  );
  return { token };
}

/** `keys` has the public keys by their ID. Every page has two items. */
export const ociApi =
  (keys: Map<string, KeyObject>): ProviderHandler =>
  (request, response) => {
    const { path, query, headers } = request;
    if (path.startsWith('/opc/v2/'))
      return headers.authorization === 'Bearer Oracle' ? metadata[path.slice(8)] : refuse(response, 401);
    if (path === '/v1/x509') return issueToken(request, keys) ?? refuse(response, 401);
    if (!isSigned(request, 'date (request-target) host', (id) => keys.get(id))) return refuse(response, 401);
    const [resource = '', id] = path.replace('/20160918/', '').split('/');
    if (id) return { id, ...vnics[id] };
    const all = lists[resource]?.[query.get('compartmentId') ?? ''];
    if (all === undefined) return refuse(response, 404);
    const start = Number(query.get('page')?.replace('at+', '') ?? 0);
    if (start + 2 < all.length) response.setHeader('opc-next-page', `at+${start + 2}`);
    return all.slice(start, start + 2);
  };
