/**
 * One rule group, in the worker that hosts the shard of its key. Drives the group from slot to slot, one evaluation at a
 * time. After a failure the group starts anew and loads its alerts from the replicated state.
 */

import { type GroupListing, listGroup, type RuleGroup } from '../../alerts/rules/index.ts';
import { assert, ClockSteps } from '../../lib/base/index.ts';
import type { ActorContext, ActorProps, Behavior, ReplyTo } from '../../lib/runtime/index.ts';
import type { StartTicks } from './start_ticks.ts';

export type RuleGroupMessage =
  | { readonly type: 'slot'; readonly slotMs: number }
  /** A group with a long interval tries its held rules again. */
  | { readonly type: 'retry'; readonly timeMs: number }
  | { readonly type: 'evaluated' }
  | { readonly type: 'failed'; readonly error: unknown }
  /** The alerting leader has changed, and needs all active alerts. */
  | { readonly type: 'resend' }
  /** The configuration has changed: go on as the new group, with the state of the old. */
  | { readonly type: 'reconfigure' }
  /** The group is not configured any more. */
  | { readonly type: 'retire' }
  | { readonly type: 'view'; readonly hasAlerts: boolean; readonly replyTo: ReplyTo<GroupListing> };

export interface RuleGroupActorDeps {
  /** Makes the group; called at the start and after each reload. */
  readonly makeGroup: () => RuleGroup;
  readonly ticks?: StartTicks;
}

class RuleGroupBehavior implements Behavior<RuleGroupMessage> {
  readonly #deps: RuleGroupActorDeps;
  #group: RuleGroup;
  #steps: ClockSteps | undefined;
  #isEvaluating = false;
  /** A new configuration came while the old group was evaluating. */
  #isOutdated = false;
  /** A resend must not overtake what the evaluation in progress sends. */
  #mustResend = false;

  constructor(deps: RuleGroupActorDeps) {
    this.#deps = deps;
    this.#group = deps.makeGroup();
  }

  async started(context: ActorContext<RuleGroupMessage>): Promise<void> {
    this.#schedule(context);
    // The first evaluation tries again, and reports a failure.
    await this.#group.loadState().catch(() => undefined);
    // The saved state may have a hold that needs a retry.
    if (Number.isFinite(this.#group.nextRetryMs)) this.#schedule(context);
  }

  stopped(): void {
    this.#group.removeMetrics();
  }

  receive(message: RuleGroupMessage, context: ActorContext<RuleGroupMessage>): void | Promise<void> {
    switch (message.type) {
      case 'slot':
        this.#evaluate(message.slotMs, context);
        break;
      case 'retry':
        this.#retry(message.timeMs, context);
        break;
      case 'evaluated':
        this.#isEvaluating = false;
        if (this.#isOutdated) this.#reconfigure(context);
        if (this.#mustResend) context.self.tell({ type: 'resend' });
        this.#schedule(context);
        break;
      case 'failed':
        throw message.error;
      case 'resend':
        this.#mustResend = this.#isEvaluating;
        return this.#isEvaluating
          ? undefined
          : this.#group.resendAlerts(context.clock.nowMs(), context.signal);
      case 'reconfigure':
        // The evaluation in progress still changes the state that the new group inherits.
        if (this.#isEvaluating) this.#isOutdated = true;
        else {
          this.#reconfigure(context);
          this.#schedule(context);
        }
        break;
      case 'retire':
        return this.#group.retire();
      case 'view':
        message.replyTo.ok(listGroup(this.#group, message.hasAlerts));
        break;
    }
  }

  #reconfigure(context: ActorContext<RuleGroupMessage>): void {
    assert(!this.#isEvaluating, 'rule invariant violated: a group is replaced between evaluations');
    this.#isOutdated = false;
    const next = this.#deps.makeGroup();
    next.inherit(this.#group);
    // The alerts that were sent last would expire before the next evaluation.
    if (next.schedule.intervalMs > this.#group.schedule.intervalMs) context.self.tell({ type: 'resend' });
    this.#group = next;
  }

  /** Returns whether the wall clock has stepped. Timers are monotonic, but slots and alerts carry wall time. */
  #followClock(context: ActorContext<RuleGroupMessage>): boolean {
    this.#steps ??= new ClockSteps(context.clock);
    const stepMs = this.#steps.take();
    this.#group.clockStepped(stepMs);
    return stepMs !== 0;
  }

  #schedule(context: ActorContext<RuleGroupMessage>): void {
    this.#followClock(context);
    const nowMs = context.clock.nowMs();
    const slotMs = this.#group.nextSlotMs(nowMs);
    const timeMs = Math.max(Math.floor(nowMs), this.#group.nextRetryMs);
    const message: RuleGroupMessage = timeMs < slotMs ? { type: 'retry', timeMs } : { type: 'slot', slotMs };
    context.startTimer('slot', Math.max(0, Math.min(timeMs, slotMs) - nowMs), message);
  }

  #retry(timeMs: number, context: ActorContext<RuleGroupMessage>): void {
    if (this.#isEvaluating) return;
    if (this.#followClock(context)) this.#schedule(context);
    else this.#await(this.#group.retry(timeMs, context.signal), context);
  }

  #evaluate(slotMs: number, context: ActorContext<RuleGroupMessage>): void {
    if (this.#isEvaluating) return;
    // After a stall the slot is a missed step, which is evaluated only if its inputs are complete.
    const isOverdue = context.clock.nowMs() - slotMs >= this.#group.schedule.intervalMs;
    if (this.#followClock(context) || isOverdue) {
      this.#schedule(context);
      return;
    }
    const { signal } = context;
    const evaluate = async (): Promise<void> => {
      signal.throwIfAborted();
      await this.#group.evaluate(slotMs, signal);
    };
    this.#await(
      this.#deps.ticks?.next(this.#group.schedule.intervalMs)?.then(evaluate) ?? evaluate(),
      context,
    );
  }

  #await(evaluation: Promise<void>, context: ActorContext<RuleGroupMessage>): void {
    this.#isEvaluating = true;
    context.pipe(
      evaluation,
      () => ({ type: 'evaluated' }),
      (error) => ({ type: 'failed', error }),
    );
  }
}

export function ruleGroupProps(deps: () => RuleGroupActorDeps): ActorProps<RuleGroupMessage> {
  return {
    kind: 'rule_group',
    create: () => new RuleGroupBehavior(deps()),
    supervision: { restartsMax: 100 },
  };
}
