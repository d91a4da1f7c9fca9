// The parts of the API's schemas that the console reads. openapi.yaml defines them.

/**
 * @typedef {{detail: string, hint: string, type?: string}} Problem
 * @typedef {{name: string, role: string, vms: string[], end: ?string}} Session
 * @typedef {{name: string, role: string, state: string, api: string}} NodeLine
 * @typedef {{node: string, nodes: NodeLine[], vms: {name: string, secondary: ?string, percent: ?number}[]}} Overview
 * @typedef {{overview: Overview, me: Session, name: string}} Page
 * @typedef {{name: string, kind: string, sizeMiB: number, bus: string, path?: ?string}} Disk
 * @typedef {{bridge: string, mac: string, model: string, vlan?: number, address: ?string}} Nic
 * @typedef {{name: string, image: ?string}} Cdrom
 * @typedef {{name: string, state: string, desired: string, system: string, disks: Disk[], nics: Nic[], cdroms: Cdrom[], kernel: ?string, bootOrder?: string[], adopted?: {domain: string}}} Vm
 * @typedef {{name: string, medium: boolean, bytes: number, lacking: {server: string, why: string}[], vms: string[]}} Image
 * @typedef {{id: number, operation: string, title: string, vm: ?string, startedAt: string, state: string, percent: number, message: string, bytes: ?number, totalBytes: ?number, waitingFor: ?string}} Task
 */
export {};
