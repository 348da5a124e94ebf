/** Walks the table of routes as the members of two teams that have every kind of data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { type DeclaredRoute, servingRoutes } from './routes.ts';
import { fetchAs, type Team, type TeamRequest, twoTeams } from './team_data.ts';
import { type Verdict, verdictOf } from './verdicts.ts';

type Route = DeclaredRoute & Verdict;

const nameOf = ({ listener, method, url }: Route): string => `${method} ${url} (${listener})`;

async function textOf(response: Response): Promise<string> {
  if (response.headers.get('content-type')?.includes('event-stream') !== true)
    // The list of stored receivers has only their owners.
    return (await response.text()).replace(/"id":"team:(\w+)"/g, '$1_private');
  await response.body?.cancel();
  return '';
}

test('no route shows or changes the data of another team', async (context) => {
  const [{ bases, teams }, declared] = await Promise.all([twoTeams(context), servingRoutes()]);
  const [shop, bank] = teams;
  const routes = declared.map((route) => ({ ...route, ...(verdictOf(route) as Verdict) }));
  const ofKind = (kind: Verdict['kind']): Route[] => routes.filter((route) => route.kind === kind);
  const ask = async (caller: Team | undefined, route: Route, request: TeamRequest) => {
    const user = caller && (route.access?.role === 'writer' ? `${caller.name}-writer` : caller.name);
    const response = await fetchAs(user, route.method, bases[route.listener] + route.url, request);
    const text = await textOf(response);
    for (const { word } of teams.filter((team) => team !== caller))
      assert.ok(!text.includes(word), `${nameOf(route)} shows ${word} to ${user}: ${text}`);
    return { status: response.status, text };
  };
  /** With and without naming the other team. */
  const askForOther = async (caller: Team, route: Route, other: Team): Promise<void> => {
    const request = route.request(other);
    await ask(caller, route, request);
    if (route.access?.isForRules) {
      const { status } = await ask(caller, route, {
        ...request,
        query: { ...request.query, team: other.name },
      });
      assert.equal(status, 403, nameOf(route));
    }
  };

  // Scrapes, rules and notifications take a moment. A leak must not be retried.
  let empty = ofKind('read').flatMap((route) => teams.map((team) => ({ route, team, text: '' })));
  await until(
    'every read shows each team its data',
    async () => {
      for (const one of empty) {
        const { route, team } = one;
        one.text = await textOf(
          await fetchAs(team.name, route.method, bases[route.listener] + route.url, route.request(team)),
        );
      }
      empty = empty.filter(({ team, text }) => !text.includes(team.word));
      if (empty.length === 0) return true;
      throw new Error(empty.map(({ route, text }) => `${nameOf(route)}: ${text}`).join('\n'));
    },
    { intervalMs: 1_000 },
  );
  for (const route of [...ofKind('read'), ...ofKind('common')]) {
    await askForOther(shop, route, bank);
    await askForOther(bank, route, shop);
  }
  for (const route of ofKind('refused'))
    assert.equal((await ask(shop, route, {})).status, 403, nameOf(route));
  for (const route of ofKind('open')) await ask(undefined, route, {});

  const changes = ofKind('change').filter(({ method }) => method !== 'GET');
  for (const route of changes.filter(({ method }) => method !== 'DELETE')) {
    const { status, text } = await ask(shop, route, route.request(shop));
    assert.ok(status < 300, `${nameOf(route)}: ${text}`);
  }
  // Whatever got through would show the shop's word to the bank, or take the bank's away.
  for (const route of changes) await askForOther(shop, route, { ...bank, word: shop.word });
  for (const route of ofKind('read')) {
    const { text } = await ask(bank, route, route.request(bank));
    assert.ok(text.includes(bank.word) && !text.includes('"expired"'), `${nameOf(route)}: ${text}`);
  }
  const pushed = await fetchAs('root', 'GET', `${bases.pushgateway}/metrics`, {});
  assert.match(await pushed.text(), RegExp(bank.word));
});
