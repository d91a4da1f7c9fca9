// The parts of the API's schemas that the console reads. openapi.yaml defines them.

/**
 * @typedef {{detail: string, hint: string, type?: string}} Problem
 * @typedef {{name: string, role: string, vms: string[], end: ?string, totp: boolean, totpRequired: boolean, files?: boolean}} Session
 * @typedef {{name: string, role: string, state: string, api: string, memoryMiB: ?number, freeMiB: ?number, vms: number, voter: boolean, reachable: boolean}} NodeLine
 * @typedef {{name: string, level: string, condition: string, primary: ?string, secondary: ?string, percent: ?number, tags: string[],
 *   address: ?string, cpus: number, memoryMiB: number, guestAgent: boolean, pending: boolean, standby: boolean}} VmLine
 * @typedef {{node: string, nodes: NodeLine[], vms: VmLine[], status: {health: string, act: boolean, concerns: {id: string, todo: string}[]}}} Overview
 * @typedef {{overview: Overview, me: Session, name: string, tab: string}} Page
 * @typedef {{name: string, kind: string, sizeMiB: number, bus: string, path?: ?string}} Disk
 * @typedef {{bridge: string, mac: string, model: string, vlan?: number, address: ?string}} Nic
 * @typedef {{name: string, image: ?string}} Cdrom
 * @typedef {{field: string, from: ?string, to: ?string}} Change
 * @typedef {{server: string, upToDate: boolean, verdict: string, reason: ?string}} DiskCopy
 * @typedef {{comparedAt: ?string, comparing: boolean, differingBytes: number, differingServers: string[], copies: DiskCopy[],
 *   firstDifference: ?{disk: string, offset: number}, awaitsConfirmation: boolean, incidents: {at: string, server: string, description: string}[]}} DiskCopies
 * @typedef {{refusal: ?string, copies: {server: string, usable: boolean, explanation: string}[]}} CopySurvey
 * @typedef {{name: string, state: string, desired: string, level: string, system: string, explanation: string, primary: ?string, secondary: ?string,
 *   cpus: number, memoryMiB: number, priority: number, firmware: string, cpu?: string, screen: ?boolean, guestAgent: boolean, address: ?string,
 *   description?: string, tags?: string[], after?: string[], placement: {apart?: string},
 *   healthCheck?: {type: string, port?: number, address?: string, restart: boolean}, healthState?: string, lockstep: ?{perSecond: number, pauseMillis: number}, pending?: Change[],
 *   maxCpus?: number, hotplug?: boolean, adding?: {changes: Change[], waitsWhile: ?string, failure: ?string},
 *   disks: Disk[], diskCopies?: ?DiskCopies, nics: Nic[], cdroms: Cdrom[], kernel: ?string, bootOrder?: string[], adopted?: {domain: string}}} Vm
 * @typedef {{name: string, medium: boolean, bytes: number, lacking: {server: string, why: string}[], vms: string[]}} Image
 * @typedef {{id: number, operation: string, title: string, vm: ?string, startedAt: string, state: string, percent: number, message: string,
 *   bytes: ?number, totalBytes: ?number, waitingFor: ?string, node: string, user: ?string}} Task
 * @typedef {{cpuPercent: number, memoryBytes: number, diskFreeBytes: number, diskTotalBytes: number}} Load
 */
export {};
