/** Lets dashboard users stop, kill, add and remove the pods of a StatefulSet. */
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import {
  askKubernetes,
  type KubernetesAnswer,
  type KubernetesPlace,
  type KubernetesRequest,
  readAccount,
} from '../env/kubernetes-api.js';
import type { ClusterMember, ClusterService } from './cluster-service.js';
import { DrainStoppedError } from './drain-error.js';
import type { NodeRunner } from './node-runner.js';
import { ordinalOf } from './pods.js';

export interface KubernetesRunnerDeps {
  readonly kubernetes: KubernetesPlace;
  readonly cluster: Pick<ClusterService, 'members' | 'promote' | 'demote' | 'unpin' | 'remove'>;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  /** The id of this node. */
  readonly nodeId: number;
  readonly statefulset: string;
  /** Undefined: no limit on the number of pods. */
  readonly bootstrapExpect: number | undefined;
}

/** How long a removed pod can take to stop. */
const STOP_MS_MAX = 60_000;
const POLL_MS = 250;
/** Scaling is retried, because others may change the StatefulSet at the same time. */
const SCALE_TRIES_MAX = 5;
/** The shortest wait before a request is sent again to a busy API server. */
const RETRY_MS_MIN = 1_000;

export function kubernetesRunner(deps: KubernetesRunnerDeps): NodeRunner {
  const pods = new Pods(deps);
  return {
    kind: 'kubernetes',
    resolvesBeforeEnd: true,
    stop: (nodeId) => pods.delete(nodeId, {}),
    // With a grace period of 0, Kubernetes would start the new pod while the old one may still write to the same disk.
    kill: (nodeId) => pods.delete(nodeId, { gracePeriodSeconds: 1 }),
    add: () => pods.add(),
    retire: (nodeId) => pods.remove(nodeId),
  };
}

class Pods {
  readonly #deps: KubernetesRunnerDeps;

  constructor(deps: KubernetesRunnerDeps) {
    this.#deps = deps;
  }

  /** Deletes the node's pod, which Kubernetes then recreates. */
  async delete(nodeId: number, options: { readonly gracePeriodSeconds?: number }): Promise<void> {
    const name = this.#nameOf((await this.#podOf(nodeId)).ordinal);
    const path = `/api/v1/namespaces/{namespace}/pods/${name}`;
    await this.#ask({ method: 'DELETE', path, body: options }, `delete pod ${name}`);
  }

  async add(): Promise<void> {
    const { bootstrapExpect = Number.POSITIVE_INFINITY, statefulset } = this.#deps;
    await this.#scale((pods) => {
      if (pods + 1 < 2 * bootstrapExpect) return pods + 1;
      throw refused(
        `cannot scale to ${pods + 1} pods: the option bootstrapExpect (${bootstrapExpect}) must be more than half of the pods, or empty pods could form a second cluster. First set it to ${Math.floor((pods + 1) / 2) + 1}: the Helm value bootstrapExpect, or KVORUM_BOOTSTRAP_EXPECT in StatefulSet ${statefulset}`,
      );
    });
  }

  /** Demotes the node, which waits until its replicas have moved, scales the StatefulSet down, and removes the node from the cluster. */
  async remove(nodeId: number): Promise<void> {
    const { cluster, clock } = this.#deps;
    const { ordinal, pin } = await this.#podOf(nodeId);
    this.#podsWithout(ordinal, (await this.#readScale()).pods);
    if (nodeId === this.#deps.nodeId) {
      throw refused(
        `node ${nodeId} cannot remove itself: remove it in the dashboard of another node, for example that of ${this.#nameOf(0)}`,
      );
    }
    await this.#demote(nodeId, pin);
    try {
      await this.#scale((pods) => this.#podsWithout(ordinal, pods));
    } catch (error) {
      const isKept = error instanceof KvorumError && error.details.mayHaveHappened !== true;
      if (isKept) await this.#restorePin(nodeId, pin, error);
      throw error;
    }
    // A node that is removed while its pod runs would join again.
    const untilMs = clock.nowMs() + STOP_MS_MAX;
    while ((await this.#find(nodeId))?.isConnected === true) {
      if (clock.nowMs() > untilMs) {
        const message = `node ${nodeId} is not removed yet, because its pod ${this.#nameOf(ordinal)} is still stopping; when the pod is gone, remove the node again`;
        throw new KvorumError('TIMEOUT', message, { mayHaveHappened: true });
      }
      await this.#sleep(POLL_MS);
    }
    await cluster.remove(nodeId);
  }

  /** Undoes a demotion that timed out: otherwise the cluster would finish it later, but nobody would remove the pod. */
  async #demote(nodeId: number, pin: ClusterMember['pin']): Promise<void> {
    try {
      await this.#deps.cluster.demote(nodeId);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.details.mayHaveHappened !== true) throw error;
      const why =
        error instanceof DrainStoppedError
          ? error.why
          : 'another node must first take over its vote, and that timed out. To see the reason: kvorum health';
      const message = `node ${nodeId} was not removed: ${why}`;
      const failure = new KvorumError(error.code, message, { mayHaveHappened: false }, error);
      await this.#restorePin(nodeId, pin, failure);
      throw failure;
    }
  }

  /** @param failure why the node was not removed */
  async #restorePin(nodeId: number, pin: ClusterMember['pin'], failure: KvorumError): Promise<void> {
    if (pin === 'learner') return;
    const command = pin === 'voter' ? 'promote' : 'unpin';
    try {
      await this.#deps.cluster[command](nodeId);
    } catch (error) {
      const message = `${failure.message}. Node ${nodeId} may still lose its vote, or have lost it; to keep it as it was: kvorum ${command} ${nodeId}`;
      throw new KvorumError(failure.code, message, { mayHaveHappened: true }, error);
    }
  }

  /** The replica count without this pod, which may already be terminating. */
  #podsWithout(ordinal: number, pods: number): number {
    if (ordinal >= pods - 1) return Math.min(ordinal, pods);
    const last = this.#nameOf(pods - 1);
    throw refused(
      `cannot remove ${this.#nameOf(ordinal)}: a StatefulSet scales down from its highest pod, which is ${last}`,
    );
  }

  #nameOf(ordinal: number): string {
    return `${this.#deps.statefulset}-${ordinal}`;
  }

  async #find(nodeId: number): Promise<ClusterMember | undefined> {
    return (await this.#deps.cluster.members()).members.find((member) => member.nodeId === nodeId);
  }

  /** The pod of a running node, and the node's pin. */
  async #podOf(nodeId: number): Promise<Pick<ClusterMember, 'pin'> & { readonly ordinal: number }> {
    const member = await this.#find(nodeId);
    if (member === undefined) {
      const message = `no node ${nodeId} in this cluster`;
      throw new KvorumError('NODE_NOT_FOUND', message, { field: 'node', mayHaveHappened: false });
    }
    // A stopped node's pod may now run another node, if the pod's disk was replaced.
    if (!member.isConnected) throw refused(`node ${nodeId} is not running; see kubectl get pods`);
    const ordinal = ordinalOf(member, this.#deps.statefulset);
    if (ordinal !== undefined) return { ordinal, pin: member.pin };
    throw refused(
      `node ${nodeId} (${member.peerAddress}) does not run in a pod of StatefulSet ${this.#deps.statefulset}, so the dashboard cannot stop or remove its process; do that on its machine`,
    );
  }

  /** @param change returns the new number of pods */
  async #scale(change: (pods: number) => number): Promise<void> {
    const what = `scale StatefulSet ${this.#deps.statefulset}`;
    for (let triesLeft = SCALE_TRIES_MAX; ; triesLeft -= 1) {
      const { pods, resourceVersion } = await this.#readScale();
      const replicas = change(pods);
      if (replicas === pods) return;
      const body = { metadata: { resourceVersion }, spec: { replicas } };
      const request = { method: 'PATCH', path: this.#scalePath, body } as const;
      const isLastTry = triesLeft <= 1;
      if ((await this.#ask(request, what, isLastTry ? [] : [409])).status !== 409) return;
    }
  }

  async #readScale(): Promise<{ readonly pods: number; readonly resourceVersion: unknown }> {
    const what = `read the number of pods of StatefulSet ${this.#deps.statefulset}`;
    const { body } = await this.#ask({ method: 'GET', path: this.#scalePath }, what);
    const pods = field(field(body, 'spec'), 'replicas');
    if (typeof pods === 'number' && pods > 0)
      return { pods, resourceVersion: field(field(body, 'metadata'), 'resourceVersion') };
    // Kubernetes omits `replicas` when it is 0.
    throw refused(`cannot add or remove pods while StatefulSet ${this.#deps.statefulset} is scaled to 0`);
  }

  get #scalePath(): string {
    return `/apis/apps/v1/namespaces/{namespace}/statefulsets/${this.#deps.statefulset}/scale`;
  }

  /** @param expected error statuses that the caller handles */
  async #ask(request: KubernetesRequest, what: string, expected: readonly number[] = []): Promise<KubernetesAnswer> {
    const { kubernetes, clock } = this.#deps;
    const untilMs = clock.nowMs() + kubernetes.timeoutMs;
    let answer = await this.#send(request, what);
    while (mayRetry(request, answer)) {
      const waitMs = Math.max(RETRY_MS_MIN, answer.retryAfterMs ?? 0);
      if (clock.nowMs() + waitMs > untilMs) break;
      await this.#sleep(waitMs);
      answer = await this.#send(request, what);
    }
    const { status, body } = answer;
    if ((status >= 200 && status < 300) || expected.includes(status)) return answer;
    const said = field(body, 'message');
    const reason = `cannot ${what}: Kubernetes answered ${status}, ${typeof said === 'string' ? said : 'without a reason'}`;
    if (status === 403) {
      throw refused(`${reason}. To give kvorum this permission, set the Helm value dashboard.actions=true`);
    }
    if (status === 404) throw new KvorumError('NODE_NOT_FOUND', reason, { mayHaveHappened: false });
    if (status === 401) {
      throw refused(
        `${reason}. The token of this pod's service account is not valid: to get a new one, delete the pod`,
      );
    }
    throw new KvorumError('UNAVAILABLE', reason, { mayHaveHappened: request.method !== 'GET' && status >= 500 });
  }

  async #send(request: KubernetesRequest, what: string): Promise<KubernetesAnswer> {
    const { kubernetes } = this.#deps;
    let mayHaveHappened = false;
    try {
      const account = await readAccount(kubernetes);
      mayHaveHappened = request.method !== 'GET';
      return await askKubernetes(kubernetes, account, request);
    } catch (error) {
      throw failed(error, what, kubernetes, { mayHaveHappened });
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#deps.clock.setTimer(delayMs, resolve);
    });
  }
}

/** After 429, nothing was done. After a server error, a change may have been made, and must not be made twice. */
function mayRetry({ method }: KubernetesRequest, { status, retryAfterMs }: KubernetesAnswer): boolean {
  return status === 429 || (method === 'GET' && status >= 500 && retryAfterMs !== undefined);
}

function refused(message: string): KvorumError {
  return new KvorumError('MEMBERSHIP_REFUSED', message, { mayHaveHappened: false });
}

function failed(
  error: unknown,
  what: string,
  { host, timeoutMs }: KubernetesPlace,
  details: { readonly mayHaveHappened: boolean },
): KvorumError {
  if (error instanceof Error && error.name === 'TimeoutError') {
    return new KvorumError(
      'TIMEOUT',
      `cannot ${what}: the Kubernetes API (${host}) did not answer within ${timeoutMs} ms; check with kubectl get pods`,
      details,
      error,
    );
  }
  const cause = error instanceof Error ? error.message : String(error);
  return new KvorumError('UNAVAILABLE', `cannot ${what}: no answer from Kubernetes (${cause})`, details, error);
}

function field(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null
    ? Object.entries(value).find(([key]) => key === name)?.[1]
    : undefined;
}
