/** Each incident meets a cluster that has settled, and the cluster must settle again after it. */
import { moveNodes, startClones } from './copies.js';
import { hangDisk, hangStore, pauseAllDisks } from './hung-disks.js';
import { Incident, type IncidentDeps } from './incident.js';
import { drawIncident, type IncidentName } from './incident-knobs.js';
import { breakLink, leaveAlone } from './lasting-faults.js';
import { loseWrites, putAllBack, rollBack } from './rollbacks.js';

const plans: Record<IncidentName, (incident: Incident) => Promise<void>> = {
  'no fault': leaveAlone,
  'broken link': breakLink,
  'hung disk': hangDisk,
  'hung store': hangStore,
  'all disks pause': pauseAllDisks,
  clones: startClones,
  'new addresses': moveNodes,
  'rolled-back disk': rollBack,
  'lost writes': loseWrites,
  'all disks put back': putAllBack,
};

/** The operator takes a part of its actions before each incident. */
export async function runIncidents(deps: IncidentDeps): Promise<void> {
  const { incidents = 0, incident, operatorActions } = deps.knobs;
  const { cluster, faults, operator, random, settle } = deps;
  for (let number = 1; number <= incidents; number += 1) {
    await operator.actUntil(Math.floor((number * operatorActions) / (incidents + 1)));
    await settle();
    const name = incident ?? drawIncident(random);
    cluster.log.add('--', `an incident begins: ${name}`);
    await plans[name](new Incident(deps));
    await settle();
    faults.add(`incident: ${name}`);
  }
}
