openapi: 3.0.3
info:
  title: Belay
  version: v1
  description: >-
    High availability and fault tolerance for KVM virtual machines. Every node serves this API and can answer for any
    VM. For examples, see api.md in the manual. Times are ISO 8601 in UTC. Fields are null when they have no value,
    unless their description says that they are omitted. Unknown query parameters are rejected. If a node has an API token, remote clients must send it. Once
    accounts exist, everyone except root on the node must authenticate with that token, a session or a token from belay
    token create. Unauthenticated requests that could be cross-site are rejected with foreign-page: changes whose Origin
    differs from Host and, without HTTPS, any request for an unknown host name. Each operation's x-role is the minimum
    role required: viewer, operator or admin. Each role includes the previous ones. A token with the role metrics
    can read only the metrics. The value anybody means that no
    authentication is required.
servers:
  - url: /api/v1
security:
  - token: []
  - {}
tags:
  - name: VMs
  - name: servers
  - name: cluster
  - name: sites
  - name: access
  - name: node
paths:
  /vms:
    get:
      tags: [VMs]
      operationId: listVms
      x-role: viewer
      summary: 'List VMs, sorted by name'
      responses:
        '200': {description: The VMs. The Belay-Current header is false if the data may be stale, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/VM'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [VMs]
      operationId: createVm
      x-role: operator
      summary: Create one or more VMs (all or none)
      parameters:
        - {name: start, in: query, description: Start the VM after creating it, schema: {type: boolean, default: true}}
        - {name: disks, in: query, description: 'Reuse the mirrored disks of a deleted VM with this name. Use kept for the most recent VM, or an epoch such as e7 for the VM whose last epoch that was', schema: {type: string, default: new}}
        - {name: of, in: query, description: Reuse the mirrored disks of the deleted VM with this name, schema: {$ref: '#/components/schemas/VmName'}}
        - {name: ifMissing, in: query, description: Succeed without changes if an identical VM already exists, schema: {type: boolean, default: false}}
        - {name: dryRun, in: query, description: 'Only validate the specification and check that a server can run it, ignoring name conflicts', schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/alone'}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specifications'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specifications'}}
      responses:
        '200': {description: The VM already exists (with ifMissing), content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '201': {description: 'Created. The Location header contains the path of the VM. If the request is a list or has several YAML documents, the response is a list and has no Location header', content: {application/json: {schema: {$ref: '#/components/schemas/CreatedVms'}}}}
        '204': {description: Validation passed (with dryRun)}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    put:
      tags: [VMs]
      operationId: changeNamedVm
      x-role: operator
      summary: Update the VM named in the specification. Changes that need a restart become pending
      parameters:
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/previewOnly'}
        - {$ref: '#/components/parameters/alone'}
        - {$ref: '#/components/parameters/ifMatch'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specification'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specification'}}
      responses:
        '200': {description: The result of a dry run, content: {application/json: {schema: {$ref: '#/components/schemas/ChangePreview'}}}}
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: showVm
      x-role: viewer
      summary: Get a VM's state from its coordinator
      responses:
        '200': {description: The VM. The ETag header is for If-Match. The Belay-Current header is false if the data may be stale, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    put:
      tags: [VMs]
      operationId: changeVm
      x-role: operator
      summary: Replace a VM's specification. Changes that need a restart become pending
      parameters:
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/previewOnly'}
        - {$ref: '#/components/parameters/alone'}
        - {$ref: '#/components/parameters/ifMatch'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specification'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specification'}}
      responses:
        '200': {description: The result of a dry run, content: {application/json: {schema: {$ref: '#/components/schemas/ChangePreview'}}}}
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    patch:
      tags: [VMs]
      operationId: adjustVm
      x-role: operator
      summary: Update individual settings of a VM
      parameters:
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/previewOnly'}
        - {$ref: '#/components/parameters/alone'}
        - {$ref: '#/components/parameters/ifMatch'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Adjustment'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Adjustment'}}
      responses:
        '200': {description: The result of a dry run, content: {application/json: {schema: {$ref: '#/components/schemas/ChangePreview'}}}}
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: deleteVm
      x-role: operator
      summary: Delete a VM and keep its disks
      description: A running VM requires force.
      parameters:
        - {name: force, in: query, description: Power off the VM first if it is running, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/specification:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: showSpecification
      x-role: viewer
      summary: Get a VM's specification as YAML, with any pending changes
      responses:
        '200': {description: The specification. The ETag header is for If-Match, content: {application/yaml: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}

  /vms/{name}/pending:
    parameters: [{$ref: '#/components/parameters/vm'}]
    delete:
      tags: [VMs]
      operationId: discardPendingChanges
      x-role: operator
      summary: Discard the changes that wait for the next start
      responses:
        '202': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}

  /vms/{name}/rename:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: renameVm
      x-role: operator
      summary: Rename a stopped VM
      description: >-
        The VM keeps its disks, hardware, snapshots, backups, jobs and schedule. Until an update from 0.4.0 is final, its backups and snapshots stay under the old name.
      parameters:
        - {name: to, in: query, description: 'The new name', required: true, schema: {$ref: '#/components/schemas/VmName'}}
      responses:
        '200': {description: The VM under its new name, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}

  /vms/{name}/replace:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: replaceVm
      x-role: operator
      summary: Power off a VM, and replace its settings and mirrored disks
      description: >-
        The disks are created anew from the images in the specification, which usually comes from a backup's vm.json. This is a revert, so it can be undone. It discards pending changes. Every refusal comes before the power-off.
      parameters:
        - {name: start, in: query, description: Start the VM afterward, schema: {type: boolean, default: true}}
        - {$ref: '#/components/parameters/previewOnly'}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specification'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specification'}}
      responses:
        '202': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '204': {description: Validation passed (with dryRun)}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}

  /plan:
    post:
      tags: [VMs]
      operationId: planVms
      x-role: operator
      summary: Judge several creations, changes and deletions together
      description: >-
        Changes and reserves nothing. Checks memory, shared disks, MAC addresses, the start order and the VM limit after each step, and finds an order in which all steps pass, in up to ten passes over the list. It asks no server, so also send a dry run of each VM with alone=true. The body may have 2 MiB.
      parameters:
        - {name: start, in: query, description: Whether new VMs will be started, schema: {type: boolean, default: true}}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Plan'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Plan'}}
      responses:
        '200': {description: The result, content: {application/json: {schema: {$ref: '#/components/schemas/PlanResult'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        default: {$ref: '#/components/responses/Failure'}

  /vms/{name}/start:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: startVm
      x-role: operator
      summary: Start a VM
      description: Unlike the CLI, the API asks for no confirmation of fromOutdatedCopy or copyOn.
      parameters:
        - {name: bootFrom, in: query, description: Boot once from the ISO in this CD drive. The VM must be stopped, schema: {type: string}}
        - {name: fromOutdatedCopy, in: query, description: 'Start from the outdated disk copy on this server, and lose the later writes. The other copies are set aside. See listOutdatedCopies', schema: {type: string}}
        - {name: copyOn, in: query, description: 'Start from the disk copy on this server as it is, even if it was edited, is damaged or is outdated. The other copies are set aside. Not with bootFrom or fromOutdatedCopy, and refused until the update from 0.4.0 is final. See listOutdatedCopies with all=true', schema: {type: string}}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/outdated-copies:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: listOutdatedCopies
      x-role: viewer
      summary: 'List the outdated disk copies, and what a start from each would lose'
      parameters:
        - {name: all, in: query, description: 'List the choices for copyOn of startVm instead: also the up-to-date copies, and any damage that each server finds now. Refused until the update from 0.4.0 is final', schema: {type: boolean, default: false}}
      responses:
        '200': {description: The copies, content: {application/json: {schema: {$ref: '#/components/schemas/OutdatedCopies'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/stop:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: stopVm
      x-role: operator
      summary: 'Shut down a VM, and power it off if it exceeds shutdownSeconds'
      description: 'Without kill, a running backup, snapshot or verification finishes first.'
      parameters:
        - {name: kill, in: query, description: Power off immediately, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/protect:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: protectVm
      x-role: operator
      summary: 'Change a VM''s protection level, even while it is running'
      parameters:
        - {name: level, in: query, description: The new protection level, required: true, schema: {type: string, enum: [restart, component, system]}}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/lockstep-forecast:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: forecastLockstep
      x-role: operator
      summary: Predict what lockstep would cost a running VM
      description: Measures the guest's memory writes and the link for about a second, and changes nothing.
      responses:
        '200': {description: The forecast for the guest's present load, content: {application/json: {schema: {$ref: '#/components/schemas/LockstepForecast'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/reboot:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: rebootVm
      x-role: operator
      summary: Reboot a VM
      parameters:
        - {name: kill, in: query, description: Reset the VM without a clean shutdown, schema: {type: boolean, default: false}}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/switchover:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: switchOverVm
      x-role: operator
      summary: Switch a lockstep VM over to its secondary
      description: A retry switches back, so check the VM first if the outcome is unknown.
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/move:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: moveVm
      x-role: operator
      summary: Live-migrate a VM
      description: 'The guest keeps running. The request returns immediately, and the migration is over when movingTo is null again. It waits for a running backup, snapshot or verification.'
      parameters:
        - {name: to, in: query, description: The target server. Defaults to the best one, schema: {type: string}}
        - {name: overrideCapacity, in: query, description: Ignore the failover capacity policy. Admins only, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/cdroms/{drive}:
    parameters:
      - {$ref: '#/components/parameters/vm'}
      - {name: drive, in: path, required: true, description: The name of the CD drive, schema: {type: string}}
    put:
      tags: [VMs]
      operationId: insertMedium
      x-role: operator
      summary: 'Insert an ISO, even while the VM is running'
      description: >-
        Replaces the current ISO without asking the guest, and updates the specification. Rejected while the VM is in
        lockstep.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Medium'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Medium'}}
      responses:
        '202': {description: Committed. The server inserts the ISO asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: ejectMedium
      x-role: operator
      summary: 'Eject the ISO, even while the VM is running'
      responses:
        '202': {description: Committed. The server ejects the ISO asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/console:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: readConsole
      x-role: viewer
      summary: Get recent serial console output
      description: >-
        The output comes from the server that runs the VM or last ran it, and remains available until that server
        restarts. Terminal control sequences are removed. The response is empty if no server has any output.
      parameters:
        - {name: lines, in: query, description: 'Maximum number of lines, up to 64 KiB in total', schema: {type: integer, format: int32, minimum: 1, maximum: 10000, default: 100}}
      responses:
        '200': {description: The output. The Belay-Server header names the server it came from, content: {text/plain: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/backup:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: backUpVm
      x-role: operator
      summary: Back up a VM's mirrored and shared disks
      description: >-
        Works for running and stopped VMs at any level, and reads from the mirror or secondary if there is one. The
        response streams JSON lines: percent for progress, then either done with server and folder, or error. Closing
        the connection cancels the backup and removes its partial files. A backup contains an image of each disk, the
        specification in vm.json, and its origin and checksums in backup.json.
      parameters:
        - {name: to, in: query, description: An existing directory on the VM's servers. The backup is created in a new subdirectory. Defaults to that of the VM's schedule or job, schema: {type: string}}
        - {name: keep, in: query, description: 'Number of backups to keep for this cluster, VM and series. Defaults to all', schema: {type: integer, format: int32, minimum: 1, maximum: 10000}}
        - {name: series, in: query, description: Backup series. Retention applies to each series separately. The names daily and snapshot are reserved, schema: {type: string, default: manual, pattern: '^[a-z0-9-]{1,40}$'}}
        - {name: full, in: query, description: Begin a new chain instead of saving only the changes, schema: {type: boolean, default: false}}
        - {name: acceptMount, in: query, description: Accept that the directory is on different storage than at the last backup, schema: {type: boolean, default: false}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/BackupStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/verify:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: verifyVm
      x-role: operator
      summary: Compare and repair a running VM's disk copies
      description: >-
        The response streams JSON lines: percent for progress, then either done with the result, or error. Closing the
        connection cancels the comparison. A repair rewrites unreadable sectors from the other copy. Where both copies
        are readable but differ, the one that copyOn names wins, or else the sound one, or else the VM's own. What is overwritten
        is saved first. The VM is unprotected during a repair that needs a resync. The outcome is recorded in the VM's
        diskCopies.
      parameters:
        - {name: repair, in: query, description: Set to false to only report differences and unreadable sectors, schema: {type: boolean, default: true}}
        - {name: copyOn, in: query, description: 'The server whose copy wins: the primary or the secondary. Not with repair=false, and refused until the update from 0.4.0 is final', schema: {type: string}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/VerifyStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/confirm-data:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: confirmVmData
      x-role: operator
      summary: Vouch for the data of a VM that was started from a damaged disk copy
      description: New backups are trusted again, so retention may remove those from before the damage.
      responses:
        '202': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/backup/plan:
    parameters: [{$ref: '#/components/parameters/vm'}]
    put:
      tags: [VMs]
      operationId: planBackups
      x-role: operator
      summary: Schedule daily backups
      description: >-
        A backup starts immediately when the schedule is created or changed. A backup that fails or is 12 hours overdue
        is reported as a problem. The schedule is tied to the VM name and remains if the VM is deleted.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/DailyBackup'}}
          application/yaml: {schema: {$ref: '#/components/schemas/DailyBackup'}}
      responses:
        '200': {description: All backup schedules, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupPlan'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: endBackups
      x-role: operator
      summary: Remove the backup schedule. Existing backups are kept
      responses:
        '200': {description: All backup schedules, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupPlan'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backups/catalog:
    get:
      tags: [VMs]
      operationId: listBackupCatalog
      x-role: viewer
      summary: List the backups of all existing and deleted VMs
      description: >-
        Up to 200 for each VM and server. Backups that only an unreachable server has are missing.
      parameters:
        - {name: target, in: query, description: Only this target, schema: {type: string}}
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/CatalogEntry'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /backups/missing:
    get:
      tags: [VMs]
      operationId: listMissingBackups
      x-role: viewer
      summary: List the VMs without a backup, or without a job or schedule
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/VmWithoutBackup'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-targets:
    get:
      tags: [VMs]
      operationId: listBackupTargets
      x-role: viewer
      summary: List backup targets
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupTarget'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-targets/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    put:
      tags: [VMs]
      operationId: setBackupTarget
      x-role: admin
      summary: Add or replace a backup target
      description: >-
        The jobs of a changed target run at once.
      parameters:
        - {$ref: '#/components/parameters/previewOnly'}
        - {$ref: '#/components/parameters/ifMatch'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/BackupTargetSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/BackupTargetSettings'}}
      responses:
        '200': {description: 'The whole list, or the result of a dry run', content: {application/json: {schema: {oneOf: [{type: array, items: {$ref: '#/components/schemas/BackupTarget'}}, {$ref: '#/components/schemas/ChangePreview'}]}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: removeBackupTarget
      x-role: admin
      summary: Remove a target that no job uses. Its backups are kept
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupTarget'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /sites:
    get:
      tags: [sites]
      operationId: listSites
      x-role: viewer
      summary: List the other sites
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Site'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /sites/{name}:
    parameters: [{name: name, in: path, required: true, description: What this cluster calls the other site, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    put:
      tags: [sites]
      operationId: setSite
      x-role: admin
      summary: Accept another site's invitation, or change a site's settings
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SiteSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/SiteSettings'}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Site'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [sites]
      operationId: removeSite
      x-role: admin
      summary: End the pairing with a site. Its standbys here are kept
      parameters:
        - {name: force, in: query, description: 'Confirm that the site runs none of the VMs that it shares with this one', schema: {type: boolean, default: false}}
      responses:
        '204': {description: Removed}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /sites/{name}/invitation:
    parameters: [{name: name, in: path, required: true, description: What this cluster calls the other site, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    post:
      tags: [sites]
      operationId: inviteSite
      x-role: admin
      summary: Create an invitation for another site
      description: >-
        It is valid once, for a day. For a site that is already paired, accepting it replaces the token.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SiteSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/SiteSettings'}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/SiteInvitation'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /sites/{name}/takeover:
    parameters: [{name: name, in: path, required: true, description: What this cluster calls the other site, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    post:
      tags: [sites]
      operationId: takeOverSite
      x-role: admin
      summary: Take over all of a site's VMs that have a standby here
      parameters:
        - {name: sourceIsOff, in: query, description: 'Confirm that all servers of the source are powered off, and start from the newest point. If that is false, the VM runs twice', schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/previewOnly'}
      responses:
        '200': {description: The result of a dry run, content: {application/json: {schema: {$ref: '#/components/schemas/Takeover'}}}}
        '202': {description: Begun. Follow each role in GET /replications, content: {application/json: {schema: {$ref: '#/components/schemas/Takeover'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /sites/{name}/what-if:
    parameters: [{name: name, in: path, required: true, description: What this cluster calls the other site, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    get:
      tags: [sites]
      operationId: forecastSiteLoss
      x-role: viewer
      summary: Predict what the loss of a site would mean now
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/SiteForecast'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Failure'}
  /replications:
    get:
      tags: [sites]
      operationId: listReplications
      x-role: viewer
      summary: List the VMs that this site shares with others
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Replication'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /replications/{name}:
    parameters: [{$ref: '#/components/parameters/vm'}]
    put:
      tags: [sites]
      operationId: setReplication
      x-role: operator
      summary: Replicate a VM to another site, or change the interval
      parameters:
        - {$ref: '#/components/parameters/previewOnly'}
        - {$ref: '#/components/parameters/ifMatch'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/ReplicationSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/ReplicationSettings'}}
      responses:
        '200': {description: 'The replication, or the result of a dry run', content: {application/json: {schema: {oneOf: [{$ref: '#/components/schemas/Replication'}, {$ref: '#/components/schemas/ChangePreview'}]}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [sites]
      operationId: stopReplication
      x-role: operator
      summary: Stop replicating a VM. Its standby is kept
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Replication'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /replications/{name}/test:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [sites]
      operationId: testStandby
      x-role: operator
      summary: Boot a standby's newest point in isolation
      description: >-
        The last line is done only if the test passed, and an error otherwise.
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/RestoreTestStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /replications/{name}/takeover:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [sites]
      operationId: takeOverVm
      x-role: admin
      summary: Take over a VM whose standby is here
      parameters:
        - {name: sourceIsOff, in: query, description: 'Confirm that all servers of the source are powered off, and start from the newest point. If that is false, the VM runs twice', schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/previewOnly'}
      responses:
        '200': {description: The result of a dry run, content: {application/json: {schema: {$ref: '#/components/schemas/Takeover'}}}}
        '202': {description: Begun. Follow each role in GET /replications, content: {application/json: {schema: {$ref: '#/components/schemas/Takeover'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [sites]
      operationId: cancelTakeover
      x-role: admin
      summary: Cancel a takeover, at either site
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Replication'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /replications/{name}/claim:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [sites]
      operationId: claimVm
      x-role: admin
      summary: Confirm that the other site has not taken over a VM that waits for its answer
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Replication'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-jobs:
    get:
      tags: [VMs]
      operationId: listBackupJobs
      x-role: viewer
      summary: List backup jobs and their latest results
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupJob'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-jobs/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    put:
      tags: [VMs]
      operationId: setBackupJob
      x-role: operator
      summary: Add or replace a backup job
      description: >-
        A new or changed job runs at once. Requires the operator role for all VMs.
      parameters:
        - {$ref: '#/components/parameters/previewOnly'}
        - {$ref: '#/components/parameters/ifMatch'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/BackupJobSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/BackupJobSettings'}}
      responses:
        '200': {description: 'The whole list, or the result of a dry run', content: {application/json: {schema: {oneOf: [{type: array, items: {$ref: '#/components/schemas/BackupJob'}}, {$ref: '#/components/schemas/ChangePreview'}]}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: removeBackupJob
      x-role: operator
      summary: Remove a backup job. Its backups are kept
      description: >-
        Requires the operator role for all VMs.
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupJob'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-jobs/{name}/run:
    parameters: [{name: name, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    post:
      tags: [VMs]
      operationId: runBackupJob
      x-role: operator
      summary: Run a backup job now, in the background
      description: >-
        Requires the operator role for all VMs.
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupJob'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-jobs/{name}/acknowledge:
    parameters: [{name: name, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,30}$'}}]
    post:
      tags: [VMs]
      operationId: acknowledgeBackupGaps
      x-role: operator
      summary: End the alert about the VMs that a job has lost or cannot back up
      description: >-
        The job may have been removed. Requires the operator role for all VMs.
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupJob'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backups/resume:
    post:
      tags: [VMs]
      operationId: resumeBackups
      x-role: operator
      summary: Resume the jobs and schedules that a recovery of the cluster has paused
      description: >-
        Requires the operator role for all VMs.
      parameters:
        - {name: force, in: query, description: Resume although some backups may be newer than the disks, schema: {type: boolean, default: false}}
      responses:
        '200': {description: The whole list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupJob'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backups/owner:
    get:
      tags: [VMs]
      operationId: findBackupOwner
      x-role: viewer
      summary: Find the VM to which a backup belongs, whatever its name is now
      parameters:
        - {name: vmId, in: query, required: true, description: The VM ID in the backup's backup.json, schema: {type: string}}
      responses:
        '200': {description: The VM, content: {application/json: {schema: {$ref: '#/components/schemas/BackupOwner'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
  /backups:
    get:
      tags: [VMs]
      operationId: listBackupPlans
      x-role: viewer
      summary: List backup schedules and their latest results
      responses:
        '200': {description: All backup schedules, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupPlan'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/console/stream:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: talkToConsole
      x-role: operator
      summary: Attach to the serial console
      description: >-
        A WebSocket that carries new guest output and your input. It closes when the guest stops. Reconnect after a
        failover.
      responses:
        '101': {description: The WebSocket is open}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '426': {$ref: '#/components/responses/NoWebSocket'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/addresses:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: showAddresses
      x-role: operator
      summary: Get the guest's IP addresses from the guest agent
      responses:
        '200': {description: 'The addresses of each NIC, as reported by the guest', content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/CardAddresses'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/screen:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: talkToScreen
      x-role: operator
      summary: Connect to the screen (VNC)
      description: >-
        A binary WebSocket that carries the VNC protocol and works with noVNC. Reconnect after a failover. At level
        system, the screen may show changes that have not reached the secondary yet.
      responses:
        '101': {description: The WebSocket is open}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '426': {$ref: '#/components/responses/NoWebSocket'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/screenshot:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: takeScreenshot
      x-role: viewer
      summary: Take a screenshot
      responses:
        '200': {description: The screenshot, content: {image/png: {schema: {type: string, format: binary}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/failovers:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: listFailovers
      x-role: viewer
      summary: 'List the timelines of the last 20 failovers and planned migrations, oldest first'
      responses:
        '200': {description: The failovers, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Failover'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /images:
    get:
      tags: [VMs]
      operationId: listImages
      x-role: viewer
      summary: List disk images and ISOs
      responses:
        '200': {description: The images, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Image'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /images/{name}:
    parameters: [{$ref: '#/components/parameters/image'}]
    put:
      tags: [VMs]
      operationId: addImage
      x-role: operator
      summary: Add an image from a file on the server that receives the request
      description: >-
        Disk images are converted to qcow2, and ISOs are stored unchanged. The response streams JSON lines: percent for
        progress, then done or error. Closing the connection cancels the import and removes its partial files. The image
        is then replicated to the other servers automatically.
      parameters:
        - {name: from, in: query, description: The absolute path of the file. Required without url, schema: {type: string}}
        - {name: url, in: query, description: 'An HTTP or HTTPS address for the server to download. Loopback, link-local and node addresses are refused, also in redirects', schema: {type: string}}
        - {name: sha256, in: query, description: The checksum that the file must have before conversion, schema: {type: string, pattern: '^[0-9a-fA-F]{64}$'}}
        - {name: allowLocal, in: query, description: Allow the address and port of url even if they would be refused. Requires the admin role, schema: {type: boolean, default: false}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/ImageStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: removeImage
      x-role: operator
      summary: Remove an unused image from all servers
      responses:
        '200': {description: Committed. The servers delete their files in about a minute, content: {application/json: {schema: {$ref: '#/components/schemas/RemovedImage'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /adoptions:
    post:
      tags: [VMs]
      operationId: adoptVm
      x-role: admin
      summary: Adopt a shut-off libvirt VM of the server that receives the request
      description: 'The response streams JSON lines: percent and warning, then done or error. The adopted VM is stopped.'
      parameters:
        - {name: dryRun, in: query, description: Only check the VM, schema: {type: boolean, default: false}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Adoption'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Adoption'}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/AdoptionStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/release:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: releaseVm
      x-role: admin
      summary: Give a stopped, adopted VM back to libvirt on the server that receives the request
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/AdoptionStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/from-libvirt:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: changeVmFromLibvirt
      x-role: admin
      summary: Take over the edited libvirt definition of a stopped VM from the server that receives the request
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/AdoptionStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /imports:
    post:
      tags: [VMs]
      operationId: importVms
      x-role: operator
      summary: Import VMs from Hyper-V, XenServer, VMware, Proxmox or libvirt files on the server that receives the request
      description: >-
        Requires the operator role for all VMs. The response streams JSON lines: percent for progress, then done or
        error. Closing the connection cancels the import and removes its files. The new VMs are stopped.
      parameters:
        - {name: dryRun, in: query, description: 'Only read the description. The response is a single JSON object, and missing disks are warnings', schema: {type: boolean, default: false}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Import'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Import'}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/ImportStep'}}, application/json: {schema: {$ref: '#/components/schemas/ImportStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /disks:
    get:
      tags: [VMs]
      operationId: listDisks
      x-role: viewer
      summary: 'List mirrored disk files on all servers, including those of deleted VMs'
      responses:
        '200': {description: The files, content: {application/json: {schema: {$ref: '#/components/schemas/DiskFiles'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: removeDisk
      x-role: admin
      summary: Permanently delete a disk file that no VM uses or may need
      parameters:
        - {name: server, in: query, description: The server that stores the file, required: true, schema: {type: string}}
        - {name: path, in: query, description: 'The path, as shown in the list', required: true, schema: {type: string}}
      responses:
        '200': {description: The deleted file, content: {application/json: {schema: {$ref: '#/components/schemas/DiskFile'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /disks/shared:
    post:
      tags: [VMs]
      operationId: writeSharedDisks
      x-role: operator
      summary: Copy the images of a specification's mirrored disks to new disks on shared storage
      description: >-
        Requires the operator role for all VMs. Overwrites nothing and creates no VM. The last line has the
        specification with the new disks, for POST /vms.
      parameters:
        - {$ref: '#/components/parameters/storage'}
        - {name: like, in: query, description: The original VM, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specification'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specification'}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/SharedDiskStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers:
    get:
      tags: [servers]
      operationId: listServers
      x-role: viewer
      summary: 'List servers and witnesses, sorted by name'
      responses:
        '200': {description: The nodes. The Belay-Current header is false if the data may be stale, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Node'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [servers]
      operationId: inviteServer
      x-role: admin
      summary: Create a join token for a new node
      responses:
        '201': {description: A single-use join token, content: {application/json: {schema: {$ref: '#/components/schemas/Ticket'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}:
    parameters: [{$ref: '#/components/parameters/server'}]
    get:
      tags: [servers]
      operationId: showServer
      x-role: viewer
      summary: Get a node
      description: A server that has left the cluster is shown, without addresses, while a VM waits for it.
      responses:
        '200': {description: The node. The Belay-Current header is false if the data may be stale, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [servers]
      operationId: removeServer
      x-role: admin
      summary: Permanently remove a node that runs no VMs
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Removal'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/what-if:
    parameters: [{$ref: '#/components/parameters/server'}]
    get:
      tags: [servers]
      operationId: forecastLoss
      x-role: viewer
      summary: 'Predict the effect of this node failing now, without changing anything'
      responses:
        '200': {description: The prediction. The Belay-Current header is false if it may be based on stale data, content: {application/json: {schema: {$ref: '#/components/schemas/Forecast'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/drill:
    parameters: [{$ref: '#/components/parameters/server'}]
    get:
      tags: [servers]
      operationId: showDrill
      x-role: viewer
      summary: 'Get the progress or result of a server''s last drill, if the responding node has run one since it started'
      responses:
        '200': {description: The drill, content: {application/json: {schema: {$ref: '#/components/schemas/Drill'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [servers]
      operationId: beginDrill
      x-role: admin
      summary: 'Start a drill that isolates a server for one minute, provided that no VM would stay down'
      description: >-
        The server's VMs fail over as in a real failure. The drill ends automatically, even if the client disconnects.
        Send the request to a node other than the server under test, and poll that same node for the result.
      parameters:
        - {name: switchOff, in: query, description: Allow the fence agent to power off the server. You must power it on again yourself, schema: {type: boolean, default: false}}
      responses:
        '202': {description: The drill has started, content: {application/json: {schema: {$ref: '#/components/schemas/Drill'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/new-key:
    parameters: [{$ref: '#/components/parameters/server'}]
    post:
      tags: [servers]
      operationId: renewKey
      x-role: admin
      summary: Rotate a node's encryption key. Takes effect within 30 seconds
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/maintenance:
    parameters: [{$ref: '#/components/parameters/server'}]
    post:
      tags: [servers]
      operationId: maintainServer
      x-role: operator
      summary: Put a server in maintenance mode and evacuate its VMs
      parameters:
        - {name: restartVms, in: query, description: Restart VMs on another server if they cannot be live-migrated, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Committed to the cluster log and applied asynchronously, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/activate:
    parameters: [{$ref: '#/components/parameters/server'}]
    post:
      tags: [servers]
      operationId: activateServer
      x-role: operator
      summary: Take a server out of maintenance mode
      responses:
        '202': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/release:
    parameters: [{$ref: '#/components/parameters/server'}]
    post:
      tags: [servers]
      operationId: releaseServer
      x-role: operator
      summary: Release a server from quarantine
      responses:
        '202': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/confirm-off:
    parameters: [{$ref: '#/components/parameters/server'}]
    post:
      tags: [servers]
      operationId: confirmServerOff
      x-role: admin
      summary: Manually confirm that a server is powered off
      description: Fences the server. If it is already fenced, the request also counts as proof that a lockstep VM, or a VM whose only disk copy is there, no longer runs on it. A server that has left the cluster is accepted while a VM waits for it.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Confirmation'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Confirmation'}}
      responses:
        '202': {description: Committed. The server is fenced, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/readmit:
    parameters: [{$ref: '#/components/parameters/server'}]
    post:
      tags: [servers]
      operationId: readmitServer
      x-role: admin
      summary: Readmit a node that lost its copy of the cluster log
      responses:
        '202': {description: The node votes again once it has caught up, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /overview:
    get:
      tags: [cluster]
      operationId: showOverview
      x-role: viewer
      summary: Get the cluster summary shown in the web console
      responses:
        '200': {description: This node's view. The Belay-Current header is false if the data may be stale, content: {application/json: {schema: {$ref: '#/components/schemas/Overview'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /concerns:
    get:
      tags: [cluster]
      operationId: listConcerns
      x-role: viewer
      summary: 'Get cluster health, with one problem and remedy per root cause'
      responses:
        '200': {description: This node's view. The Belay-Current header is false if the data may be stale, content: {application/json: {schema: {$ref: '#/components/schemas/Status'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /changes:
    get:
      tags: [cluster]
      operationId: followChanges
      x-role: viewer
      summary: 'Stream change notifications as server-sent events, at most four per second and at least one every two seconds'
      responses:
        '200': {description: Each event is an object with the counter changes and the flag current. Reload your data when it differs from the previous event, content: {text/event-stream: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '406': {$ref: '#/components/responses/NotAcceptable'}
        default: {$ref: '#/components/responses/Failure'}
  /drills:
    get:
      tags: [cluster]
      operationId: showDrills
      x-role: viewer
      summary: Get the drill schedule and each server's latest result
      responses:
        '200': {description: The drills, content: {application/json: {schema: {$ref: '#/components/schemas/DrillPlan'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: planDrills
      x-role: admin
      summary: 'Schedule a monthly drill for each server, each on a different day'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/DrillTime'}}
          application/yaml: {schema: {$ref: '#/components/schemas/DrillTime'}}
      responses:
        '200': {description: The drills, content: {application/json: {schema: {$ref: '#/components/schemas/DrillPlan'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: endDrills
      x-role: admin
      summary: Remove the drill schedule
      responses:
        '200': {description: The drills, content: {application/json: {schema: {$ref: '#/components/schemas/DrillPlan'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /alert-channels:
    get:
      tags: [cluster]
      operationId: listAlertChannels
      x-role: admin
      summary: 'List the alert channels that are stored in the cluster, without their secrets'
      responses:
        '200': {description: The full list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/AlertChannel'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /alert-channels/{name}:
    parameters: [{name: name, in: path, required: true, description: The name of the alert channel, schema: {type: string}}]
    put:
      tags: [cluster]
      operationId: setAlertChannel
      x-role: admin
      summary: Add or replace an alert channel
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/AlertChannelSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/AlertChannelSettings'}}
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/AlertChannel'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: removeAlertChannel
      x-role: admin
      summary: Remove an alert channel
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Removed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /alerts/test:
    post:
      tags: [cluster]
      operationId: testAlerts
      x-role: operator
      summary: Send a test alert to all recipients configured on this node
      responses:
        '200': {description: The delivery result for each channel, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Delivery'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /session:
    get:
      tags: [access]
      operationId: showSession
      x-role: viewer
      summary: Get the current user and permissions
      responses:
        '200': {description: The current session, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: openSession
      x-role: anybody
      summary: 'Log in with a username and password, an invitation code and new password, or a token in the Authorization header and no body'
      requestBody:
        required: false
        content:
          application/json: {schema: {$ref: '#/components/schemas/Login'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Login'}}
      responses:
        '200': {description: 'Set-Cookie contains the session token, unless this node requires no login. Clients may also send it as a bearer token, except for a session of the shared token, which works only as a cookie and lasts 12 hours', content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [access]
      operationId: closeSession
      x-role: viewer
      summary: Log out
      responses:
        '200': {description: The session is revoked. API tokens and the shared token stay valid, content: {application/json: {schema: {$ref: '#/components/schemas/Closed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /session/totp/key:
    post:
      tags: [access]
      operationId: createTotpKey
      x-role: viewer
      summary: Create a key for an authenticator app, without storing it
      responses:
        '200': {description: The key, content: {application/json: {schema: {$ref: '#/components/schemas/TotpKey'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Failure'}
  /session/totp:
    put:
      tags: [access]
      operationId: enableTotp
      x-role: viewer
      summary: 'Turn two-factor login on, and end your other sessions'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TotpSetup'}}
          application/yaml: {schema: {$ref: '#/components/schemas/TotpSetup'}}
      responses:
        '200': {description: The recovery codes. They are shown only once, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryCodes'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /session/totp/disable:
    post:
      tags: [access]
      operationId: disableTotp
      x-role: viewer
      summary: Turn two-factor login off
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TotpProof'}}
          application/yaml: {schema: {$ref: '#/components/schemas/TotpProof'}}
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/TotpPolicy'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /totp-requirement:
    put:
      tags: [access]
      operationId: requireTotp
      x-role: admin
      summary: Require two-factor login of all local users
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/TotpPolicy'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [access]
      operationId: stopRequiringTotp
      x-role: admin
      summary: Stop requiring two-factor login
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/TotpPolicy'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /providers:
    get:
      tags: [access]
      operationId: listProviders
      x-role: admin
      summary: 'List the login providers, without their secrets'
      responses:
        '200': {description: The full list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Provider'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /providers/{name}:
    parameters: [{name: name, in: path, required: true, description: The name of the login provider, schema: {type: string}}]
    put:
      tags: [access]
      operationId: setProvider
      x-role: admin
      summary: 'Add or replace a login provider. If that changes who may log in, its users are logged out'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/ProviderSettings'}}
          application/yaml: {schema: {$ref: '#/components/schemas/ProviderSettings'}}
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Provider'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [access]
      operationId: removeProvider
      x-role: admin
      summary: 'Remove a login provider, and log its users out'
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Removed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /providers/{name}/test:
    parameters: [{name: name, in: path, required: true, description: The name of the login provider, schema: {type: string}}]
    post:
      tags: [access]
      operationId: testProvider
      x-role: admin
      summary: Ask each server of a login provider from this node
      parameters:
        - {name: user, in: query, description: Also look up this user and their role, schema: {type: string}}
      responses:
        '200': {description: One result for each server, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/ProviderTest'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
  /session/oidc:
    get:
      tags: [access]
      operationId: listOidcProviders
      x-role: anybody
      summary: List the OpenID Connect providers
      responses:
        '200': {description: Their names, content: {application/json: {schema: {$ref: '#/components/schemas/OidcProviderNames'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: finishOidcLogin
      x-role: anybody
      summary: Finish a browser's login with the provider's answer
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/OidcCallback'}}
          application/yaml: {schema: {$ref: '#/components/schemas/OidcCallback'}}
      responses:
        '200': {description: Set-Cookie contains the session token, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /oidc-logins/{name}:
    parameters: [{name: name, in: path, required: true, description: The name of the login provider, schema: {type: string}}]
    post:
      tags: [access]
      operationId: beginOidcLogin
      x-role: anybody
      summary: Begin a browser's login
      responses:
        '200': {description: Where to send the browser. Set-Cookie binds the login to it, content: {application/json: {schema: {$ref: '#/components/schemas/OidcRedirect'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /device-logins/{name}:
    parameters: [{name: name, in: path, required: true, description: The name of the login provider, schema: {type: string}}]
    post:
      tags: [access]
      operationId: beginDeviceLogin
      x-role: anybody
      summary: Begin a login by device flow
      responses:
        '200': {description: What to show the user, content: {application/json: {schema: {$ref: '#/components/schemas/DeviceLogin'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    put:
      tags: [access]
      operationId: pollDeviceLogin
      x-role: anybody
      summary: Finish a login by device flow
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/DevicePoll'}}
          application/yaml: {schema: {$ref: '#/components/schemas/DevicePoll'}}
      responses:
        '200': {description: Set-Cookie contains the session token, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '202': {description: The user has not confirmed it yet, content: {application/json: {schema: {$ref: '#/components/schemas/DevicePending'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /users:
    get:
      tags: [access]
      operationId: listUsers
      x-role: admin
      summary: List users
      responses:
        '200': {description: The full list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/User'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: addUser
      x-role: admin
      summary: Invite a user
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/NewUser'}}
          application/yaml: {schema: {$ref: '#/components/schemas/NewUser'}}
      responses:
        '201': {description: The invitation code that the user needs to set a password, content: {application/json: {schema: {$ref: '#/components/schemas/Invitation'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /users/{name}:
    parameters: [{$ref: '#/components/parameters/account'}]
    patch:
      tags: [access]
      operationId: changeRole
      x-role: admin
      summary: 'Replace the role and VMs of a user, also in open sessions'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Permissions'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Permissions'}}
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Changed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [access]
      operationId: removeUser
      x-role: admin
      summary: Remove a user and revoke their sessions
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Removed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /tokens:
    get:
      tags: [access]
      operationId: listTokens
      x-role: admin
      summary: 'List API tokens, without their secrets'
      responses:
        '200': {description: The full list, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Token'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: issueToken
      x-role: admin
      summary: Create an API token with an expiry date
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TokenWish'}}
          application/yaml: {schema: {$ref: '#/components/schemas/TokenWish'}}
      responses:
        '201': {description: The token. It is shown only once, content: {application/json: {schema: {$ref: '#/components/schemas/NewToken'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /tokens/{name}:
    parameters: [{$ref: '#/components/parameters/account'}]
    delete:
      tags: [access]
      operationId: removeToken
      x-role: admin
      summary: Revoke an API token
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Removed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /disarm:
    get:
      tags: [cluster]
      operationId: showDisarming
      x-role: viewer
      summary: Check whether automatic failover is disarmed
      responses:
        '200': {description: This node's view, content: {application/json: {schema: {$ref: '#/components/schemas/Disarming'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: disarm
      x-role: operator
      summary: Temporarily disarm automatic failover
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Disarm'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Disarm'}}
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Disarming'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /arm:
    post:
      tags: [cluster]
      operationId: arm
      x-role: operator
      summary: Re-arm automatic failover
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Disarming'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/version:
    get:
      tags: [cluster]
      operationId: showVersions
      x-role: viewer
      summary: Get the cluster version and each node's release
      responses:
        '200': {description: The versions. Unreachable nodes have an empty list of supported versions, content: {application/json: {schema: {$ref: '#/components/schemas/Versions'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/version/finish:
    post:
      tags: [cluster]
      operationId: finishUpdate
      x-role: admin
      summary: 'Raise the cluster version now. All nodes must be up and updated, and rollback is no longer possible'
      description: >-
        Below the lowest version that this release supports, a node refuses all other operations on the cluster
        with `not-ready`, and this one raises the version only to the lowest.
      parameters:
        - {name: 'off', in: query, schema: {type: string}, example: 'alpha,bravo', description: 'Nodes that you have confirmed to be switched off, separated by commas. A cluster below the lowest version then does not wait for them. Has no effect at other versions'}
      responses:
        '200': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/Versions'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/encryption:
    get:
      tags: [cluster]
      operationId: showEncryption
      x-role: viewer
      summary: Get the status of cluster traffic encryption and the public keys
      responses:
        '200': {description: This node's view, content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: encrypt
      x-role: admin
      summary: 'Enable cluster traffic encryption, one node at a time'
      responses:
        '200': {description: Committed. Nodes apply the change within seconds, content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: endEncryption
      x-role: admin
      summary: Disable cluster traffic encryption
      parameters:
        - {name: lostKey, in: query, description: 'An offline node that lost its data directory, and with it the key that other nodes still expect', schema: {type: string}}
      responses:
        '200': {description: Committed. Nodes apply the change within seconds, content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/links:
    get:
      tags: [cluster]
      operationId: listLinks
      x-role: viewer
      summary: List the added cluster links and the state of each path between two nodes
      responses:
        '200': {description: This node's view, content: {application/json: {schema: {$ref: '#/components/schemas/Links'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: addLink
      x-role: admin
      summary: 'Add a cluster link, or update its preference and addresses'
      parameters:
        - {name: subnet, in: query, description: 'An IPv4 subnet, such as 10.1.0.0/24', required: true, schema: {type: string}}
        - {name: prefer, in: query, description: Use this link even while the main link works, schema: {type: boolean, default: false}}
      responses:
        '200': {description: Committed, content: {application/json: {schema: {$ref: '#/components/schemas/Links'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: removeLink
      x-role: admin
      summary: Remove a cluster link unless two nodes may depend on it
      parameters:
        - {name: subnet, in: query, description: 'An IPv4 subnet, such as 10.1.0.0/24', required: true, schema: {type: string}}
      responses:
        '200': {description: Committed, content: {application/json: {schema: {$ref: '#/components/schemas/Links'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/shutdown:
    get:
      tags: [cluster]
      operationId: showShutdown
      x-role: admin
      summary: Get the progress of a cluster shutdown
      responses:
        '200': {description: This node's view, content: {application/json: {schema: {$ref: '#/components/schemas/Shutdown'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: shutDownCluster
      x-role: admin
      summary: Stop all VMs and power off all nodes. Until a node has booted again, another request can only shorten the shutdown
      parameters:
        - {name: withinSeconds, in: query, description: The time until the machines must be off, schema: {type: integer, format: int64, minimum: 60, maximum: 86400, default: 300}}
      responses:
        '200': {description: Committed, content: {application/json: {schema: {$ref: '#/components/schemas/Shutdown'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: cancelShutdown
      x-role: admin
      summary: Cancel a cluster shutdown and start its VMs again
      responses:
        '200': {description: Committed, content: {application/json: {schema: {$ref: '#/components/schemas/Shutdown'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/capacity:
    get:
      tags: [cluster]
      operationId: showCapacity
      x-role: viewer
      summary: Get the failover capacity policy and the VMs that lack memory to fail over
      responses:
        '200': {description: This node's view, content: {application/json: {schema: {$ref: '#/components/schemas/Capacity'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: enforceCapacity
      x-role: admin
      summary: Refuse starts and changes after which a VM could not fail over
      responses:
        '200': {description: Committed, content: {application/json: {schema: {$ref: '#/components/schemas/Capacity'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: stopEnforcingCapacity
      x-role: admin
      summary: Turn the failover capacity policy off
      responses:
        '200': {description: Committed, content: {application/json: {schema: {$ref: '#/components/schemas/Capacity'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /events:
    get:
      tags: [cluster]
      operationId: listEvents
      x-role: viewer
      summary: 'List cluster events in pages, in the same order on every node'
      parameters:
        - {name: from, in: query, description: The first offset to return, schema: {type: integer, format: int64, minimum: 1, default: 1}}
        - {name: latest, in: query, description: 'Without from, begin max events before the end', schema: {type: boolean, default: false}}
        - {name: max, in: query, description: Maximum number of events, schema: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 100}}
        - {name: name, in: query, description: Only events for the VM or server with this name, schema: {type: string}}
        - {name: by, in: query, description: Only requests by this user or token (events of type Asked), schema: {type: string}}
        - {name: since, in: query, description: 'Only events from this time on', schema: {type: string, format: date-time}}
      responses:
        '200': {description: 'One page, from the cluster log or its archive. Continue with from=next until next stays the same, even after an empty page', content: {application/json: {schema: {$ref: '#/components/schemas/Events'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /events/stream:
    get:
      tags: [cluster]
      operationId: streamEvents
      x-role: viewer
      summary: 'Stream cluster events as server-sent events, with the offset as id'
      parameters:
        - {name: from, in: query, description: The first offset to return. Defaults to new events only, schema: {type: integer, format: int64, minimum: 1}}
        - {name: name, in: query, description: Only events for the VM or server with this name, schema: {type: string}}
        - {name: by, in: query, description: Only requests by this user or token (events of type Asked), schema: {type: string}}
        - {name: Last-Event-ID, in: header, description: The last ID received. Overrides from, schema: {type: integer, format: int64}}
        - {name: since, in: query, description: 'Only events from this time on', schema: {type: string, format: date-time}}
      responses:
        '200': {description: Events as they happen, content: {text/event-stream: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '406': {$ref: '#/components/responses/NotAcceptable'}
        default: {$ref: '#/components/responses/Failure'}
  /health/live:
    get:
      tags: [node]
      security: [{}]
      operationId: live
      x-role: anybody
      summary: Liveness check
      responses:
        '200': {description: The process is responding, content: {application/json: {schema: {$ref: '#/components/schemas/Live'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Failure'}
  /health/ready:
    get:
      tags: [node]
      security: [{}]
      operationId: ready
      x-role: anybody
      summary: Readiness check. Unauthenticated clients receive only the ready field
      responses:
        '200': {description: The node is ready, content: {application/json: {schema: {$ref: '#/components/schemas/Readiness'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /metrics:
    get:
      tags: [node]
      operationId: metrics
      x-role: metrics
      summary: Get Prometheus metrics
      responses:
        '200': {description: Metrics, content: {text/plain: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /openapi.yaml:
    get:
      tags: [node]
      operationId: openApi
      x-role: viewer
      summary: This document
      responses:
        '200': {description: This document, content: {application/yaml: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /backups/deleted:
    get:
      tags: [VMs]
      operationId: listDeletedVms
      x-role: viewer
      summary: List deleted VMs that left backups or snapshots
      responses:
        '200': {description: Most recently deleted first, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/DeletedVm'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /backup-pins/{name}:
    parameters: [{name: name, in: path, required: true, description: A unique name that the client chooses, schema: {type: string}}]
    put:
      tags: [VMs]
      operationId: pinBackup
      x-role: operator
      summary: Protect a backup from retention and removal for 15 minutes
      description: >-
        Repeat the request to renew the pin. Requires the operator role for all VMs.
      parameters:
        - {name: folder, in: query, required: true, description: The absolute path of the backup, schema: {type: string}}
      responses:
        '204': {description: Pinned}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: unpinBackup
      x-role: operator
      summary: Release a pin
      responses:
        '204': {description: Released or left to expire}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/backups:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: listBackups
      x-role: viewer
      summary: List a VM's backups and snapshots
      description: >-
        Newest first, up to 200 for each server. Backups that only an unreachable server has are missing.
      parameters:
        - {name: vmId, in: query, description: 'Selects a deleted VM with this name, as listed by GET /backups/deleted', schema: {type: string}}
        - {name: all, in: query, description: Include snapshots whose state is not SAVED, schema: {type: boolean, default: false}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Backup'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/backups/{backup}:
    parameters: [{$ref: '#/components/parameters/vm'}, {name: backup, in: path, required: true, description: The name or directory of a snapshot or backup, schema: {type: string}}]
    delete:
      tags: [VMs]
      operationId: removeBackup
      x-role: operator
      summary: Remove a snapshot or backup
      description: >-
        Its files stay until no later one depends on them. Removing a backup requires the operator role for all VMs.
      parameters:
        - {name: vmId, in: query, description: 'Selects a deleted VM with this name, as listed by GET /backups/deleted', schema: {type: string}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Backup'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/backups/{backup}/files:
    parameters: [{$ref: '#/components/parameters/vm'}, {name: backup, in: path, required: true, description: The name or directory of a snapshot or backup, schema: {type: string}}]
    get:
      tags: [VMs]
      operationId: listBackupFiles
      x-role: viewer
      summary: List a directory in a backup or snapshot
      description: >-
        Needs the admin role, or the permission files. The root lists the volumes. In names and paths, %, the backslash
        and all bytes that are not visible characters are percent-encoded.
      parameters:
        - {name: path, in: query, description: 'The names from the volume on, joined by /', schema: {type: string, default: /}}
        - {name: after, in: query, description: The value of next on the previous page, schema: {type: string}}
        - {name: vmId, in: query, description: 'Selects a deleted VM with this name, as listed by GET /backups/deleted', schema: {type: string}}
      responses:
        '200': {description: 'Up to 1000 entries, unsorted', content: {application/json: {schema: {$ref: '#/components/schemas/FilePage'}}}}
        '202': {description: The backup is still being opened. Repeat the request, content: {application/json: {schema: {type: object, required: [starting], properties: {starting: {type: boolean}}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/backups/{backup}/download:
    parameters: [{$ref: '#/components/parameters/vm'}, {name: backup, in: path, required: true, description: The name or directory of a snapshot or backup, schema: {type: string}}]
    get:
      tags: [VMs]
      operationId: downloadBackupFile
      x-role: viewer
      summary: Download a file or directory from a backup or snapshot
      description: >-
        Needs the admin role, or the permission files. List a directory first, until the backup is open. If a read fails,
        the connection is aborted, and the download's task has the reason.
      parameters:
        - {name: path, in: query, required: true, description: As for a listing, schema: {type: string}}
        - {name: zip, in: query, description: Send a directory as ZIP instead of tar, schema: {type: boolean, default: false}}
        - {name: vmId, in: query, description: 'Selects a deleted VM with this name, as listed by GET /backups/deleted', schema: {type: string}}
      responses:
        '200': {description: An attachment, content: {application/octet-stream: {schema: {type: string, format: binary}}, application/x-tar: {schema: {type: string, format: binary}}, application/zip: {schema: {type: string, format: binary}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/restore-tests:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: listRestoreTests
      x-role: viewer
      summary: List a VM's latest restore tests, newest first
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/RestoreTest'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [VMs]
      operationId: testRestore
      x-role: operator
      summary: Verify a backup, and boot it in isolation
      description: >-
        The last line has the outcome. It is done only if the test passed, and an error otherwise. Closing the
        connection cancels the test, which then has no result.
      parameters:
        - {name: from, in: query, description: The name or directory of a snapshot or backup. Defaults to the newest backup, schema: {type: string}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/RestoreTestStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/snapshots:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: snapshotVm
      x-role: operator
      summary: Take a snapshot of a VM's mirrored and shared disks
      description: >-
        The response begins once the point in time is fixed.
      parameters:
        - {name: as, in: query, required: true, description: The snapshot name, schema: {type: string}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/BackupStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/revert:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: revertVm
      x-role: operator
      summary: Revert a VM to a snapshot or backup
      description: >-
        Verifies it first. The last line means that the revert is stored; the VM is then powered off and, if it was running, started again.
      parameters:
        - {name: to, in: query, required: true, description: The name or directory of a snapshot or backup, schema: {type: string}}
        - {$ref: '#/components/parameters/storage'}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/TaskStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: undoRevert
      x-role: operator
      summary: Return a stopped VM to the disks that its last revert replaced
      responses:
        '202': {description: Committed to the cluster log, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/restore:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: restoreVm
      x-role: operator
      summary: Recreate a deleted VM from a backup or snapshot
      description: >-
        Verifies it first, and creates a stopped VM. Requires the operator role for all VMs.
      parameters:
        - {name: vmId, in: query, description: 'Selects a deleted VM with this name, as listed by GET /backups/deleted', schema: {type: string}}
        - {name: from, in: query, required: true, description: The name or directory of a snapshot or backup, schema: {type: string}}
        - {name: as, in: query, description: Another name. The VM then gets new MAC addresses and a new UUID, schema: {type: string}}
        - {$ref: '#/components/parameters/storage'}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/TaskStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/clone:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: cloneVm
      x-role: operator
      summary: Create a stopped copy of a VM
      description: >-
        Requires the operator role for all VMs.
      parameters:
        - {name: as, in: query, required: true, description: The name of the copy, schema: {type: string}}
        - {name: from, in: query, description: A snapshot or backup. Defaults to a new snapshot, schema: {type: string}}
        - {$ref: '#/components/parameters/storage'}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/TaskStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/load:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: showVmLoad
      x-role: viewer
      summary: Get a VM's load history
      parameters:
        - {name: day, in: query, description: Five-minute averages for a day instead of ten-second samples for an hour, schema: {type: boolean}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Load'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers/{name}/load:
    parameters: [{name: name, in: path, required: true, description: The server name, schema: {type: string}}]
    get:
      tags: [cluster]
      operationId: showServerLoad
      x-role: viewer
      summary: Get a server's load history and free disk space
      parameters:
        - {name: day, in: query, description: Five-minute averages for a day instead of ten-second samples for an hour, schema: {type: boolean}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Load'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
  /images/{name}/upload:
    parameters: [{$ref: '#/components/parameters/image'}]
    post:
      tags: [VMs]
      operationId: uploadImage
      x-role: operator
      summary: Upload an ISO or disk image to a server
      description: >-
        The response begins when the whole body is stored.
      parameters:
        - {name: sha256, in: query, description: The checksum that the file must have before conversion, schema: {type: string, pattern: '^[0-9a-fA-F]{64}$'}}
      requestBody:
        required: true
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/ImageStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /bridges:
    get:
      tags: [cluster]
      operationId: listBridges
      x-role: viewer
      summary: List the bridges that VMs can be attached to
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Bridge'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /spread:
    get:
      tags: [cluster]
      operationId: proposeSpread
      x-role: viewer
      summary: Propose up to 50 live migrations that improve placement
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Move'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: spread
      x-role: operator
      summary: Make live migrations one at a time
      description: >-
        Waits until each VM is protected again, and stops at the first that cannot migrate.
      requestBody:
        required: true
        content:
          application/json: {schema: {type: object, properties: {moves: {type: array, items: {$ref: '#/components/schemas/Move'}}}}}
      responses:
        '200': {description: Started. The schema describes one line of the stream, content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/TaskStep'}}}}
        '202': {description: 'With the header Prefer: respond-async, the work continues as a task', content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        default: {$ref: '#/components/responses/Failure'}
  /activity:
    get:
      tags: [cluster]
      operationId: listActivity
      x-role: viewer
      summary: List operations with their users and results, newest first
      description: >-
        Covers the last 20,000 operations, and the last 1,000 scheduled backups beside them. Only admins see those on accounts.
      parameters:
        - {name: name, in: query, description: 'Only this VM or server', schema: {type: string}}
        - {name: by, in: query, description: 'Only this user or token, or Belay', schema: {type: string}}
        - {name: text, in: query, description: 'Only entries that contain this text', schema: {type: string}}
        - {name: before, in: query, description: 'Only entries with a lower id', schema: {type: integer, format: int64}}
        - {name: max, in: query, description: 'The size of the page', schema: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 50}}
      responses:
        '200': {description: A page of entries, content: {application/json: {schema: {$ref: '#/components/schemas/ActivityPage'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}

  /load:
    get:
      tags: [cluster]
      operationId: listLatestLoad
      x-role: viewer
      summary: Get the latest load sample of each server and running VM
      responses:
        '200': {description: The samples by name, content: {application/json: {schema: {$ref: '#/components/schemas/LatestLoad'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}

  /backups/latest:
    get:
      tags: [VMs]
      operationId: listLatestBackups
      x-role: viewer
      summary: Get the time of each VM's newest backup
      responses:
        '200': {description: The times by VM name. VMs without a backup are omitted, content: {application/json: {schema: {type: object, additionalProperties: {type: string, format: date-time}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}

  /session/ticket:
    get:
      tags: [access]
      operationId: showTicket
      x-role: viewer
      summary: Get the ticket that moves the cookie's session to another node
      responses:
        '200': {description: The ticket. It is null unless the cookie comes from a login with a password, content: {application/json: {schema: {type: object, required: [ticket], properties: {ticket: {type: string, nullable: true}}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}

  /session/move:
    post:
      tags: [access]
      operationId: moveSession
      x-role: anybody
      summary: Continue a session on this node
      description: >-
        The old token and the ticket stop working. The session keeps its expiry.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [ticket], properties: {ticket: {type: string}}}}}
      responses:
        '200': {description: Set-Cookie contains the new session token, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}

  /tasks:
    get:
      tags: [cluster]
      operationId: listTasks
      x-role: viewer
      summary: List the long operations of all nodes
      responses:
        '200': {description: OK, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Task'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /tasks/{name}:
    parameters: [{name: name, in: path, required: true, description: The task ID, schema: {type: string}}]
    delete:
      tags: [cluster]
      operationId: cancelTask
      x-role: operator
      summary: Cancel a task
      responses:
        '202': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Failure'}
  /users/{name}/reset:
    parameters: [{name: name, in: path, required: true, description: The user name, schema: {type: string}}]
    post:
      tags: [access]
      operationId: resetPassword
      x-role: admin
      summary: Reset a user's password and end their sessions
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Invitation'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /session/password:
    put:
      tags: [access]
      operationId: changePassword
      x-role: viewer
      summary: Change your password and end your other sessions
      requestBody:
        required: true
        content:
          application/json: {schema: {type: object, required: [password, newPassword], properties: {password: {type: string}, newPassword: {type: string, minLength: 8}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: 'A session token, a token from belay token create, or the contents of the node''s belay.http.token-file'}
  parameters:
    vm: {name: name, in: path, required: true, description: The VM name, schema: {$ref: '#/components/schemas/VmName'}}
    storage: {name: storage, in: query, description: 'Where the new disks go, as [DISK=]LOCATION separated by commas. LOCATION is mirrored, a directory on shared storage, rbd:POOL, or a blank LUN as lun:WWID. By default, a disk goes beside the shared disk of the same name that the original VM has, or is mirrored. Requires the operator role for all VMs', schema: {type: string, maxLength: 4096}}
    alone: {name: alone, in: query, description: 'With dryRun: skip the checks against other VMs, which POST /plan makes', schema: {type: boolean, default: false}}
    previewOnly: {name: dryRun, in: query, description: 'Check the change and describe it, without making it', schema: {type: boolean, default: false}}
    ifMatch: {name: If-Match, in: header, description: 'Make the change only if the settings still have this ETag, which a dry run also returns', schema: {type: string}}
    account: {name: name, in: path, required: true, description: The user or token name, schema: {type: string}}
    server: {name: name, in: path, required: true, description: The node name, schema: {type: string}}
    image: {name: name, in: path, required: true, description: The image name, schema: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,59}$'}}
  responses:
    BadRequest:
      description: 'Problem types: invalid-parameter, malformed-body'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unauthorized:
      description: 'Problem types: unauthorized, code-required'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NotFound:
      description: 'Problem types: vm-not-found, server-not-found, disk-not-found, image-not-found, account-not-found'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NotAcceptable:
      description: 'Problem type: not-acceptable'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Conflict:
      description: 'Problem types: name-taken, too-many-vms, no-failover-capacity, conflict'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    PreconditionFailed:
      description: 'Problem type: precondition-failed'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NoWebSocket:
      description: 'Problem type: upgrade-required. This endpoint requires a WebSocket'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    TooLarge:
      description: 'Problem type: body-too-large'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    UnsupportedMediaType:
      description: 'Problem type: unsupported-media-type'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unprocessable:
      description: 'Problem types: invalid-spec, no-server-fits, unsupported, invalid-body, invalid-source'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unavailable:
      description: 'Problem types: outcome-unknown, not-answering, not-ready, provider-unavailable'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Failure:
      description: 'Problem types that any request can return: malformed-request, foreign-page, forbidden, totp-required, slow-body, too-many-requests, internal, outcome-unknown, not-answering'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
  schemas:
    VmName:
      type: string
      pattern: '^[a-z][a-z0-9-]{0,39}$'
    Specifications:
      oneOf:
        - $ref: '#/components/schemas/Specification'
        - {type: array, minItems: 1, maxItems: 50, items: {$ref: '#/components/schemas/Specification'}}
    CreatedVms:
      oneOf:
        - $ref: '#/components/schemas/VM'
        - {type: array, items: {$ref: '#/components/schemas/VM'}}
    Size:
      description: 'A size in MiB, or with a unit (2G is 2048). Memory ranges from 16 to 4194304 MiB, and disks up to 67108864 MiB'
      oneOf:
        - {type: integer, format: int32, minimum: 0}
        - {type: string, pattern: '^ *[0-9]+(\.[0-9]{1,2})? ?([KMGTkmgt][Ii]?[Bb]?)? *$'}
    Specification:
      type: object
      description: A VM definition. Enumerated values are case-insensitive.
      required: [name, memoryMiB]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        memoryMiB: {$ref: '#/components/schemas/Size'}
        cpus: {type: integer, format: int32, minimum: 1, maximum: 64, description: Defaults to 1}
        level: {type: string, description: 'restart (default), component or system'}
        latencyBudgetMillis: {type: integer, format: int32, minimum: 50, maximum: 10000, description: The interval between periodic checkpoints at level system. The server limits it to between 100 ms and 1 s unless configured otherwise. Defaults to the server setting}
        onPowerOff: {type: string, description: 'What to do when the guest powers itself off: stop (default) or restart'}
        shutdownSeconds: {type: integer, format: int32, minimum: 1, maximum: 86400, description: How long to wait for a clean shutdown before powering off the VM. Defaults to 600}
        guestAgent: {type: boolean, description: 'Add the qemu-guest-agent device, which Belay uses to set the clock, freeze file systems for backups, shut down the guest and read its IP addresses. Defaults to false'}
        screen: {type: boolean, description: 'Add a display adapter, keyboard and mouse. Defaults to true for new VMs'}
        system: {type: string, description: 'Guest OS type: linux (default), or windows, which uses different clock and CPU settings'}
        cdroms: {type: array, items: {$ref: '#/components/schemas/CdromWish'}}
        firmware: {type: string, description: 'bios (default), uefi, or uefi-secure (UEFI with Secure Boot)'}
        cloudInit: {$ref: '#/components/schemas/CloudInitWish'}
        secureBoot2023: {type: boolean, description: Add Microsoft's 2023 Secure Boot certificates at each start if they are missing}
        vapic: {type: boolean, description: 'Add the option ROM that speeds up 32-bit Windows XP and 2003, but slows down lockstep. Default: false for a new VM, otherwise unchanged'}
        cpu: {type: string, description: 'x86-64-v2, x86-64-v3, host, a QEMU model, auto (the highest level that all servers have) or none (the setting of the server). Flags may follow, as in EPYC,+pdpe1gb. Default: auto for a new VM, otherwise unchanged'}
        cpuFlags: {type: array, items: {type: string}, description: 'CPU flags to add. auto stands for the mitigations and Hyper-V enlightenments that all servers have. Default: auto for a new VM, otherwise unchanged'}
        bootOrder: {type: array, items: {type: string}, description: 'Names of disks and CD drives. Other CD drives follow. Default: the first disk for a new VM, otherwise unchanged'}
        healthCheck: {$ref: '#/components/schemas/HealthCheck'}
        uuid: {type: string, description: 'The SMBIOS UUID, auto or none. Default: auto for a new VM, otherwise unchanged'}
        rng: {type: boolean, description: 'Add a virtio random number device. Default: true for a new VM, otherwise unchanged'}
        tpm: {type: boolean, description: 'Add a TPM 2.0. Default: true for a new Windows VM with UEFI, otherwise unchanged'}
        generationId: {type: string, description: 'auto, none or a UUID. A new VM always gets a new value. Default: auto for a new Windows VM, otherwise unchanged'}
        hotplug: {type: boolean, description: 'Lets a UEFI VM take new disks and NICs while it runs. BIOS VMs always can. Default: true for a new UEFI VM, otherwise unchanged'}
        maxCpus: {type: integer, format: int32, minimum: 1, maximum: 64, description: 'Up to how many CPUs can be added while the VM runs. Default: none can'}
        description: {type: string, maxLength: 1000, description: One line about the VM}
        tags: {type: array, items: {type: string}, maxItems: 16}
        after: {type: array, items: {type: string}, maxItems: 16, description: The VMs that start before this one}
        timeZone: {type: string, description: 'The time zone of a Windows guest, such as America/New_York. Default: that of the server'}
        priority: {type: integer, format: int32, minimum: 0, maximum: 1000, description: VMs with a higher priority go first when capacity is low or many VMs are starting. Defaults to 100}
        placement: {$ref: '#/components/schemas/Placement'}
        kernel: {type: string, description: 'A Linux kernel to boot directly. Requires initrd. If omitted, bootOrder applies'}
        initrd: {type: string}
        commandLine: {type: string}
        disks: {type: array, items: {$ref: '#/components/schemas/DiskWish'}}
        nics: {type: array, items: {$ref: '#/components/schemas/NicWish'}}
    DiskWish:
      type: object
      required: [name, kind]
      properties:
        name: {type: string, description: Unique within the VM}
        kind: {type: string, enum: [shared, ephemeral, local, mirrored, SHARED, EPHEMERAL, LOCAL, MIRRORED]}
        path: {type: string, description: An absolute path on the server}
        image: {type: string, description: 'An alias for path or, for an ephemeral or mirrored disk, the name of a cluster image'}
        format: {type: string, description: 'raw or qcow2. If omitted, the format is detected once and stored'}
        sizeMiB: {allOf: [{$ref: '#/components/schemas/Size'}], description: Size of an ephemeral or mirrored disk. Must not be smaller than its image}
        readOnly: {type: boolean, description: Off by default. For shared and local disks. Several VMs can use the same read-only disk}
        bus: {type: string, enum: [virtio, sata, flash, tpm, VIRTIO, SATA, FLASH, TPM], description: 'virtio (default), or sata for guests without virtio drivers. flash is reserved for the disk that Belay adds for Secure Boot'}
        fastPath: {type: boolean, description: Off by default. QEMU opens the local file directly. Not available at level system}
        preallocate: {type: boolean, description: 'Off by default. Reserve the full size of a mirrored disk on both servers. On a shared or local disk, ignore TRIM'}
        slot: {type: integer, format: int32, minimum: 0, maximum: 31, description: 'The VirtIO slot (from 16 on the bridge of a UEFI VM), or the SATA port (0 to 5). Default: unchanged, or a free one for a new device'}
    Delivery:
      type: object
      required: [way, fault, said]
      properties:
        way: {type: string, enum: [command, webhook, mail, heartbeat], description: The channel. Email has one entry per recipient}
        fault: {type: string, description: 'The delivery error, or empty if none was detected'}
        said: {type: string, description: 'For email, the recipient followed by the mail server''s response. Otherwise empty'}
    Image:
      type: object
      required: [name, medium, sizeMiB, bytes, sha256, servers, lacking, vms]
      properties:
        name: {type: string}
        medium: {type: boolean, description: Whether the image is an ISO}
        sizeMiB: {type: integer, format: int32, description: Size of a disk created from this image}
        bytes: {type: integer, format: int64, description: Space used on each server}
        sha256: {type: string}
        servers: {type: array, items: {type: string}, description: Reachable servers that have a complete copy}
        lacking: {type: array, items: {$ref: '#/components/schemas/LackingServer'}}
        vms: {type: array, items: {type: string}, description: VMs that use the image}
    LackingServer:
      type: object
      required: [server, why]
      properties:
        server: {type: string, description: A reachable server without a complete copy}
        why: {type: string, description: A human-readable explanation}
    RemovedImage:
      type: object
      required: [name]
      properties:
        name: {type: string}
    CardAddresses:
      type: object
      required: [bridge, mac, addresses]
      properties:
        bridge: {type: string}
        mac: {type: string}
        addresses: {type: array, items: {type: string}}
    LockstepForecast:
      type: object
      required: [server, usedMemoryBytes, writeBytesPerSecond, linkBytesPerSecond, entrySeconds, throttlePercent, stallMillis, speedPercent, summary]
      properties:
        server: {type: string, description: The server that would run the secondary}
        usedMemoryBytes: {type: integer, format: int64}
        writeBytesPerSecond: {type: integer, format: int64, description: How fast the guest changes memory pages}
        linkBytesPerSecond: {type: integer, format: int64}
        entrySeconds: {type: integer, format: int64, nullable: true, description: Null if the memory copy would probably be declined}
        throttlePercent: {type: integer, format: int32, description: By how much the guest may be slowed down near the end of the memory copy}
        stallMillis: {type: integer, format: int64, description: The longest that clients usually wait in lockstep}
        speedPercent: {type: integer, format: int32, description: 'The share of its speed that the link leaves the guest in lockstep, if it rewrites whole pages'}
        summary: {type: string, description: The forecast in words}
    ImageStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        bytes: {type: integer, format: int64, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, description: The size of the current phase}
        waitingFor: {type: string, description: The work that must finish first}
        warning: {type: string, description: Settings that a VM needs to boot from this image}
        error: {type: string, description: Why the import failed. Partial files are removed}
        server: {type: string, description: The server that stores the image}
        name: {type: string}
    Import:
      type: object
      required: [path]
      properties:
        path: {type: string, description: 'The absolute path of an export directory, an archive or a description file'}
        name: {type: string, description: 'The VM name, or a prefix if the source has several VMs'}
        system: {type: string, description: linux or windows. Required if the source does not say}
        networks: {type: array, maxItems: 256, items: {type: string}, description: 'Each is [SOURCE=]BRIDGE[:VLAN]'}
        disks: {type: array, maxItems: 256, items: {type: string}, description: 'Each is [ID=]PATH, with an absolute path'}
        storage: {type: string, description: 'Where the disks go, as [DISK=]LOCATION separated by commas. LOCATION is mirrored (the default), a directory on shared storage, rbd:POOL, or a blank LUN as lun:WWID'}
    Adoption:
      type: object
      required: [domain]
      properties:
        domain: {type: string, maxLength: 255, description: The VM's name in libvirt}
        name: {type: string, description: Its name in Belay. Defaults to the libvirt name in lower case}
        mirror: {type: boolean, description: Copy the disks and replicate them. Otherwise they must be on shared storage}
        disks: {type: string, description: 'For a VM that was adopted and deleted before: kept or an epoch such as e7 continues with the disks in Belay, and original uses the files in libvirt'}
    AdoptionStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        bytes: {type: integer, format: int64, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, description: The size of the current phase}
        waitingFor: {type: string, description: The work that must finish first}
        warning: {type: string}
        error: {type: string, description: 'Why it failed, and what to do'}
        server: {type: string}
        message: {type: string, description: The result}
    ImportStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        bytes: {type: integer, format: int64, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, description: The size of the current phase}
        waitingFor: {type: string, description: The work that must finish first}
        error: {type: string, description: 'Why the import failed, and what to do'}
        server: {type: string, description: The server that stores the disks}
        vms:
          type: array
          items:
            type: object
            required: [file, summary, warnings]
            properties:
              file: {$ref: '#/components/schemas/Specification'}
              summary: {type: array, items: {type: string}, description: What became of each device}
              warnings: {type: array, items: {type: string}, description: 'What was left behind, or needs attention in the guest'}
    DailyBackup:
      type: object
      required: [to]
      properties:
        to: {type: string, description: An existing directory on the VM's servers. Each backup is created in a new subdirectory}
        keep: {type: integer, format: int32, minimum: 1, maximum: 10000, description: Number of scheduled backups to keep. Defaults to all}
        at: {type: string, default: '03:00', description: Time of day}
        zone: {type: string, default: UTC, description: 'Time zone, such as Europe/Berlin'}
    BackupPlan:
      type: object
      description: 'For to, keep, at and zone, see DailyBackup'
      required: [vm, to, keep, at, zone, next, saved, failed, savedRemoved]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        to: {type: string}
        keep: {type: integer, format: int32, nullable: true}
        at: {type: string}
        zone: {type: string}
        next: {type: string, format: date-time, description: Time of the next attempt. In the past while that backup is running or queued}
        saved: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest complete scheduled backup, or null if there is none yet'}
        failed: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest attempt, if it failed'}
        savedRemoved: {type: boolean, description: 'Whether the backup in saved is no longer on record, as after its removal'}
    BackupTargetSettings:
      type: object
      required: [directory]
      properties:
        directory: {type: string, maxLength: 200, description: An absolute path on the servers}
        repository: {type: string, maxLength: 200, description: A restic repository for off-site copies}
        credentials: {type: string, maxLength: 200, description: The absolute path of a file on the servers with restic's environment. Required with a repository}
        appendOnly: {type: boolean, default: false, description: "The repository refuses deletions. Belay then removes no off-site copies, and checks after each upload that it cannot"}
    BackupTarget:
      type: object
      required: [name, directory, repository, credentials, warnings, appendOnly, protection]
      properties:
        name: {type: string}
        directory: {type: string}
        repository: {type: string, nullable: true}
        credentials: {type: string, nullable: true}
        warnings: {type: array, items: {type: string}, description: 'The servers that cannot write there, in the response to the request that saves the target'}
        appendOnly: {type: boolean}
        protection: {type: string, enum: [NONE, UNCHECKED, PROTECTED, UNPROTECTED], description: 'Whether the repository refused the latest attempt to delete. NONE without appendOnly, and UNCHECKED without a copy in the last two days'}
    BackupJobSettings:
      type: object
      required: [target]
      properties:
        target: {type: string}
        tag: {type: string, description: Omit it to select all VMs}
        everyHours: {type: integer, format: int32, enum: [1, 2, 3, 4, 6, 8, 12, 24], default: 24}
        at: {type: string, default: '03:00', description: The time of one of each day's runs}
        zone: {type: string, default: UTC}
        keepLast: {type: integer, format: int32, minimum: 1, maximum: 200, description: Defaults to the runs of one day}
        keepDaily: {type: integer, format: int32, minimum: 0, maximum: 100, default: 7}
        keepWeekly: {type: integer, format: int32, minimum: 0, maximum: 100, default: 4}
        keepMonthly: {type: integer, format: int32, minimum: 0, maximum: 120, default: 3}
        verifyEveryDays: {type: integer, format: int32, minimum: 0, maximum: 365, default: 30, description: After how many days each backup is verified again. 0 means never}
        testEveryDays: {type: integer, format: int32, minimum: 0, maximum: 365, default: 0, description: How often each VM's newest backup gets a restore test. 0 means never}
    BackupJob:
      type: object
      required: [name, target, tag, everyHours, at, zone, keepLast, keepDaily, keepWeekly, keepMonthly, vms, verifyEveryDays, warnings, testEveryDays]
      properties:
        name: {type: string}
        target: {type: string}
        tag: {type: string, nullable: true}
        everyHours: {type: integer, format: int32}
        at: {type: string}
        zone: {type: string}
        keepLast: {type: integer, format: int32}
        keepDaily: {type: integer, format: int32}
        keepWeekly: {type: integer, format: int32}
        keepMonthly: {type: integer, format: int32}
        vms: {type: array, items: {$ref: '#/components/schemas/BackupJobResult'}}
        verifyEveryDays: {type: integer, format: int32}
        warnings: {type: array, items: {type: string}, description: 'The VMs that the job has lost or cannot back up, a tag that no VM has, a pause, or VMs that it cannot test'}
        testEveryDays: {type: integer, format: int32}
    BackupJobResult:
      type: object
      required: [vm, next, saved, failed, copied, copyFailed, verified, verifyFailed, damaged, savedRemoved, tested, nextTest]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        next: {type: string, nullable: true, format: date-time, description: Null until the VM has run}
        saved: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest complete backup'}
        failed: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest attempt, if it failed'}
        copied: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest complete off-site copy'}
        copyFailed: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest attempt to copy, if it failed'}
        verified: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest daily run that verified the backups that were due. Damage shows in the list of backups'}
        verifyFailed: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'The latest attempt to verify, if it could not be completed'}
        damaged: {type: integer, description: 'How many backups and snapshots of the VM are known to be damaged, whichever job made them'}
        savedRemoved: {type: boolean, description: 'Whether the backup in saved is no longer on record, as after its removal'}
        tested: {allOf: [{$ref: '#/components/schemas/RestoreTest'}], description: 'An unresolved failure of a restore test of this job''s backups, or else their latest pass, or else why they were not tested'}
        nextTest: {type: string, nullable: true, format: date-time, description: 'When the next restore test is due. Null if the job runs none, has no backup of the VM, or is paused'}
    Site:
      type: object
      required: [name, paired, addresses, ownAddresses, networks, files, limitMbit, contactAt, problem]
      properties:
        name: {type: string}
        paired: {type: boolean, description: False until the invitation is accepted}
        addresses: {type: array, items: {type: string}}
        ownAddresses: {type: array, items: {type: string}, description: Where that site reaches this one}
        networks: {type: array, items: {type: string}}
        files: {type: array, items: {type: string}}
        limitMbit: {type: integer, format: int32}
        contactAt: {type: string, nullable: true, format: date-time, description: When it last answered this node}
        problem: {type: string, description: 'Why it does not answer, or empty'}
    SiteSettings:
      type: object
      description: A field that is missing keeps its value.
      properties:
        invitation: {type: string, description: Only for PUT}
        networks: {type: array, maxItems: 32, items: {type: string}, description: 'Bridges as HERE=THERE, each with an optional :VLAN'}
        files: {type: array, maxItems: 32, items: {type: string}, description: 'Files or directories that standbys may use, as PATH or HERE=THERE'}
        limitMbit: {type: integer, format: int32, minimum: 0, maximum: 1000000, description: 0 for no limit}
        ownAddresses: {type: array, maxItems: 32, items: {type: string}, description: 'Where that site reaches this one, as HOST or HOST:PORT. If empty, at every node'}
    SiteForecast:
      type: object
      required: [sentence, vms, warnings]
      properties:
        sentence: {type: string}
        vms: {type: array, items: {$ref: '#/components/schemas/SiteOutcome'}}
        warnings: {type: array, items: {type: string}, description: Why VMs that can be taken over would have to wait}
    SiteOutcome:
      type: object
      required: [vm, recoverable, explanation]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        recoverable: {type: boolean, description: 'False if the lost site runs the VM, and its standby cannot be taken over'}
        explanation: {type: string}
    SiteInvitation:
      type: object
      required: [invitation, expires]
      properties:
        invitation: {type: string}
        expires: {type: string, format: date-time}
    ReplicationSettings:
      type: object
      required: [to]
      properties:
        to: {type: string, description: A site}
        everySeconds: {type: integer, format: int32, minimum: 5, maximum: 604800, default: 300}
    Replication:
      type: object
      required: [name, site, role, term, everySeconds, server, pointAt, ageSeconds, tooOld, percent, problem, takeoverFailure, waitsForSite, lastBytes, lastMillis]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        site: {type: string, description: The other site}
        role: {type: string, enum: [SOURCE, RELEASING, RETIRING, STANDBY, TAKING_OVER], description: This site owns the VM in the first two}
        term: {type: integer, format: int64, description: Every takeover raises it}
        everySeconds: {type: integer, format: int32, description: 0 if the source has stopped the replication}
        server: {type: string, nullable: true, description: 'Where the standby is, if it is at this site'}
        pointAt: {type: string, nullable: true, format: date-time, description: The time that the standby's newest whole point shows}
        ageSeconds: {type: integer, nullable: true, format: int64}
        tooOld: {type: boolean}
        percent: {type: integer, nullable: true, format: int32, description: The progress of a running transfer}
        problem: {type: string, description: 'Why the standby is not being updated or could not start, or empty'}
        takeoverFailure: {type: string, description: 'Why the last takeover was given up, or empty'}
        waitsForSite: {type: boolean, description: Whether the VM cannot start until the other site answers}
        lastBytes: {type: integer, format: int64, description: 'What the last transfer sent in both directions. 0 at the source'}
        lastMillis: {type: integer, format: int64, description: 'How long it took. 0 at the source'}
    Takeover:
      type: object
      required: [vms, warnings]
      properties:
        vms: {type: array, items: {$ref: '#/components/schemas/Replication'}, description: In their start order}
        warnings: {type: array, items: {type: string}}
    FilePage:
      type: object
      required: [path, entries, next]
      properties:
        path: {type: string}
        entries:
          type: array
          items:
            type: object
            required: [name, type, bytes, modified, problem, detail]
            properties:
              name: {type: string}
              type: {type: string, enum: [FILE, DIRECTORY, LINK, OTHER, UNREADABLE]}
              bytes: {type: integer, format: int64}
              modified: {type: string, format: date-time}
              problem: {type: string, nullable: true, description: Why a volume cannot be read}
              detail: {type: string, description: 'A link''s target, shortened to 200 bytes, or a volume''s file system. Otherwise empty'}
        next: {type: string, nullable: true, description: Null on the last page}
    RestoreTest:
      type: object
      nullable: true
      required: [at, backup, newest, outcome, detail, series]
      properties:
        at: {type: string, format: date-time}
        backup: {type: string, description: The name of the backup's directory}
        newest: {type: boolean, description: Whether it was the newest backup of its series}
        outcome: {type: string, enum: [PASSED, FAILED, NOT_TESTED]}
        detail: {type: string}
        series: {type: string}
    RestoreTestStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        bytes: {type: integer, format: int64, description: Verified so far}
        totalBytes: {type: integer, format: int64}
        waitingFor: {type: string}
        warning: {type: string}
        error: {type: string}
        backup: {type: string}
        outcome: {type: string, enum: [PASSED, FAILED, NOT_TESTED]}
        detail: {type: string, description: What answered in a test that passed}
    CatalogEntry:
      type: object
      required: [vm, deleted, backups]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        deleted: {type: string, nullable: true, format: date-time}
        backups: {type: array, items: {$ref: '#/components/schemas/Backup'}}
    VmWithoutBackup:
      type: object
      required: [vm, hasBackup, scheduled, reason]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        hasBackup: {type: boolean}
        scheduled: {type: boolean}
        reason: {type: string}
    BackupTry:
      type: object
      nullable: true
      required: [began, ended, folder, remark, pruningFailed, deletionRefused]
      properties:
        began: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        folder: {type: string, nullable: true, description: 'The backup directory, or null if the backup failed'}
        remark: {type: string, description: 'Human-readable details: the error, or the server that made the backup and any warnings'}
        pruningFailed: {type: boolean, description: 'Whether older off-site copies could not be removed after a successful copy'}
        deletionRefused: {type: boolean, nullable: true, description: 'After a copy to an append-only repository, whether that was seen to refuse a deletion'}
    Backup:
      type: object
      required: [name, snapshot, series, created, folder, servers, bytes, parent, problem, state, vmId, detaches, sourceDoubt, freezeHeld]
      properties:
        name: {type: string}
        snapshot: {type: boolean}
        series: {type: string}
        created: {type: string, format: date-time}
        folder: {type: string}
        servers: {type: array, items: {type: string}, description: The servers that can read it}
        bytes: {type: integer, format: int64, description: The size of its own files}
        parent: {type: string, nullable: true, description: The backup that it depends on. Null for a full one}
        problem: {type: string, nullable: true, description: 'Why it cannot be restored, including a failed verification'}
        state: {type: string, enum: [SAVED, SAVING, FAILED, UNAVAILABLE, MISSING], description: See docs/snapshots.md}
        vmId: {type: string, description: Tells its VM from others with the same name}
        detaches: {type: array, items: {type: string}, description: The disks that a revert to it would detach}
        sourceDoubt: {type: string, nullable: true, description: Why the disk copy that it was read from may have been wrong. Null for a trusted backup}
        freezeHeld: {type: boolean, nullable: true, description: "Whether the guest's file systems were frozen when the disks were captured. Null if the VM was stopped, or if release 0.4.0 or older took part"}
    Plan:
      type: object
      properties:
        vms: {type: array, items: {$ref: '#/components/schemas/Specification'}, description: The VMs to create or change}
        delete: {type: array, items: {$ref: '#/components/schemas/VmName'}}
        jobs: {type: array, items: {type: object, properties: {name: {type: string}, tag: {type: string, nullable: true}}}, description: 'The tags that backup jobs will have, for the warnings'}
    PlanResult:
      type: object
      required: [order, refusals, warnings]
      properties:
        order: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: 'The VMs whose steps pass, in the order in which to send them'}
        refusals: {type: array, items: {$ref: '#/components/schemas/PlanRefusal'}}
        warnings: {type: array, items: {type: string}, description: The backups that would end}
    PlanRefusal:
      type: object
      required: [vm, code, detail, hint]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        code: {type: string, description: As in a problem}
        detail: {type: string}
        hint: {type: string}
    BackupOwner:
      type: object
      required: [vm, vmId, deleted]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        vmId: {type: string, description: Its first ID}
        deleted: {type: string, nullable: true, format: date-time}
    DeletedVm:
      type: object
      required: [vm, vmId, deleted, directories]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        vmId: {type: string}
        deleted: {type: string, format: date-time}
        directories: {type: array, items: {type: string}, description: Where its backups and snapshots were stored}
    Load:
      type: object
      required: [at, cpuPercent, memoryBytes, diskReadBytes, diskWriteBytes, networkInBytes, networkOutBytes, diskFreeBytes, diskTotalBytes]
      properties:
        at: {type: integer, format: int64, description: Seconds since 1970}
        cpuPercent: {type: number, format: double, description: Of all its CPUs}
        memoryBytes: {type: integer, format: int64}
        diskReadBytes: {type: integer, format: int64, description: Per second}
        diskWriteBytes: {type: integer, format: int64, description: Per second}
        networkInBytes: {type: integer, format: int64, description: Per second}
        networkOutBytes: {type: integer, format: int64, description: Per second}
        diskFreeBytes: {type: integer, format: int64, description: In the server's disk directory}
        diskTotalBytes: {type: integer, format: int64}
    Bridge:
      type: object
      required: [name, servers]
      properties:
        name: {type: string}
        servers: {type: array, items: {type: string}}
    Move:
      type: object
      required: [vm, to]
      properties:
        vm: {type: string}
        from: {type: string}
        to: {type: string}
        why: {type: string}
    Task:
      type: object
      required: [id, operation, title, vm, startedAt, state, percent, message, bytes, totalBytes, waitingFor, node, user]
      properties:
        id: {type: integer, format: int64}
        operation: {type: string, description: The operationId of the request that starts such a task}
        title: {type: string}
        vm: {type: string, nullable: true}
        startedAt: {type: string, format: date-time}
        state: {type: string, enum: [RUNNING, DONE, FAILED, CANCELED]}
        percent: {type: integer, format: int32}
        message: {type: string, description: 'Its warnings, or why it failed'}
        bytes: {type: integer, format: int64, nullable: true, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, nullable: true, description: The size of the current phase}
        waitingFor: {type: string, nullable: true, description: The work that must finish first}
        node: {type: string, description: The node that runs the task. Only that node shows bytes and totalBytes}
        user: {type: string, nullable: true, description: Null if Belay started the task}

    ActivityPage:
      type: object
      required: [entries, complete]
      properties:
        entries: {type: array, items: {$ref: '#/components/schemas/Activity'}}
        complete: {type: boolean, description: False while the node is still reading a long cluster log. Ask again}

    Activity:
      type: object
      required: [id, at, user, subject, name, text, result, detail]
      properties:
        id: {type: integer, format: int64}
        at: {type: string, format: date-time}
        user: {type: string, nullable: true, description: Null if Belay acted by itself}
        subject: {type: string, enum: [VM, SERVER, CLUSTER, ACCOUNT]}
        name: {type: string, description: 'The VM or server, or empty'}
        text: {type: string, description: One sentence for people. Its wording may change}
        result: {type: string, enum: [RUNNING, DONE, FAILED, CANCELED]}
        detail: {type: string}

    LatestLoad:
      type: object
      required: [servers, vms]
      properties:
        servers: {type: object, additionalProperties: {$ref: '#/components/schemas/Load'}}
        vms: {type: object, additionalProperties: {$ref: '#/components/schemas/Load'}}

    FieldChange:
      type: object
      required: [field, from, to]
      properties:
        field: {type: string, description: 'A path such as disks[root].sizeMiB. NICs are named by MAC address'}
        from: {type: string, nullable: true, description: 'For display. Null if the field was not set'}
        to: {type: string, nullable: true, description: 'For display. Null if the field is removed'}

    ChangePreview:
      type: object
      required: [etag, changes, pending, warnings]
      properties:
        etag: {type: string, description: The value for If-Match}
        changes: {type: array, items: {$ref: '#/components/schemas/FieldChange'}}
        pending: {type: array, items: {type: string}, description: The fields that would wait for the next start}
        warnings: {type: array, items: {type: string}}
    TaskStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        bytes: {type: integer, format: int64, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, description: The size of the current phase}
        waitingFor: {type: string, description: The work that must finish first}
        warning: {type: string}
        error: {type: string}
        name: {type: string, description: The VM}
    SharedDiskStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        bytes: {type: integer, format: int64, description: Completed of the current disk}
        totalBytes: {type: integer, format: int64, description: The data on the current disk}
        waitingFor: {type: string, description: The work that must finish first}
        error: {type: string}
        specification: {$ref: '#/components/schemas/Specification'}
    BackupStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32, description: Progress}
        bytes: {type: integer, format: int64, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, description: The size of the current phase}
        waitingFor: {type: string, description: The work that must finish first}
        warning: {type: string, description: A caveat about an otherwise complete backup}
        error: {type: string, description: Why the backup failed. Partial files are removed}
        server: {type: string, description: The server that wrote the backup}
        folder: {type: string}
        mountPoint: {type: string, description: Mount point of the file system that holds the backup}
        fileSystem: {type: string, description: Type and source of that file system}
        removed: {type: array, items: {type: string}, description: Names of the older backups that were removed}
    VerifyStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32, description: Progress}
        bytes: {type: integer, format: int64, description: Completed in the current phase}
        totalBytes: {type: integer, format: int64, description: The size of the current phase}
        waitingFor: {type: string, description: The work that must finish first}
        warning: {type: string, description: Sent when a repair needs a resync}
        error: {type: string, description: Why the verification failed}
        server: {type: string, description: The server that runs the VM}
        peer: {type: string, description: The server with the other copy}
        differingBytes: {type: object, additionalProperties: {type: integer, format: int64}, description: 'A lower bound for each disk, in whole sectors, before any repair. Includes the sectors that only one server can read. 0 means no difference'}
        repaired: {type: boolean, description: Whether differences were found and all of them have been repaired. It does not cover lostBytes}
        unreadableBytes: {type: object, additionalProperties: {type: integer, format: int64}, description: 'By server, the bytes that it could not read, but the other one could. Servers without any are left out'}
        lostBytes: {type: integer, format: int64, description: The bytes that neither server could read}
        needsChoice: {type: boolean, description: 'Whether readable sectors still differ, and copyOn can choose between them'}
        winner: {type: string, description: 'The server whose copy is the source of the repair. Present only if readable sectors differ, and repair is true'}
    CloudInitWish:
      type: object
      description: 'cloud-init configuration for the first boot, up to 16 KiB'
      properties:
        hostname: {type: string, description: Defaults to the VM name}
        sshKeys: {type: array, items: {type: string}, description: Authorized SSH public keys}
        userData: {type: string, description: 'cloud-init user data: a #cloud-config document or a script'}
        instance: {type: string, description: The instance ID. cloud-init applies this configuration once per ID. Defaults to the VM name}
        address: {type: string, description: 'A static IP address for the first NIC, such as 192.0.2.7/24'}
        gateway: {type: string}
        dns: {type: array, items: {type: string}}
        networkConfig: {type: string, description: 'cloud-init network configuration, version 1 or 2, as an alternative to address'}
        refreshNetwork: {type: boolean, description: Configure the network at every boot. Enabled by default for new VMs}
    Medium:
      type: object
      required: [image]
      properties:
        image: {type: string, description: 'A cluster image name, or an absolute path that is the same on every server'}
    CdromWish:
      type: object
      required: [name]
      properties:
        name: {type: string, description: Unique among the VM's CD drives}
        image: {type: string, description: 'A cluster image name, or an absolute path that is the same on every server. Omit it for an empty drive'}
        slot: {type: integer, format: int32, minimum: 0, maximum: 5, description: 'The SATA port. Default: unchanged, or a free one for a new device'}
    NicWish:
      type: object
      required: [bridge]
      properties:
        bridge: {type: string, description: A network bridge on the server}
        mac: {type: string, description: 'Default: unchanged, or derived from the VM name for a new NIC'}
        slot: {type: integer, format: int32, minimum: 0, maximum: 7, description: 'The NIC slot (from 4 on the bridge of a UEFI VM). Default: unchanged, or a free one for a new device'}
        address: {type: string, description: For display only. It is not configured in the guest}
        model: {type: string, description: 'virtio (default), e1000e, e1000 or rtl8139'}
        vhost: {type: boolean, description: Off by default. Use vhost-net for a virtio NIC. Not available at level system}
        vlan: {type: integer, format: int32, minimum: 1, maximum: 4094, description: The VLAN ID. The guest sees untagged frames}
        ipv6: {type: string, description: 'dropped or held. Accepted for compatibility and ignored: IPv6 works at every level'}
    Adjustment:
      type: object
      description: Omitted fields are left unchanged.
      properties:
        bootOrder: {type: array, items: {type: string}, description: Names of disks and CD drives}
        cpus: {type: integer, format: int32, minimum: 1, maximum: 64}
        memoryMiB: {$ref: '#/components/schemas/Size'}
        priority: {type: integer, format: int32, minimum: 0, maximum: 1000, description: Can be changed while the VM is running}
        secureBoot2023: {type: boolean, description: Add Microsoft's 2023 Secure Boot certificates at each start if they are missing}
        description: {type: string, maxLength: 1000, description: One line about the VM}
        tags: {type: array, items: {type: string}, maxItems: 16}
        after: {type: array, items: {type: string}, maxItems: 16, description: The VMs that start before this one}
        apart: {type: string, description: VMs with the same group avoid each other's servers}
        disks:
          type: array
          description: New disk sizes. Mirrored disks can grow while the VM is running. Disks cannot shrink
          items:
            type: object
            required: [name, sizeMiB]
            properties:
              name: {type: string}
              sizeMiB: {$ref: '#/components/schemas/Size'}
              add: {type: boolean, description: Add an empty mirrored disk with this name. Defaults to false}
        guestAgent: {type: boolean}
        hotplug: {type: boolean}
        maxCpus: {type: integer, format: int32, minimum: 0, maximum: 64, description: 0 removes it}
        healthCheck: {$ref: '#/components/schemas/HealthCheck'}
        removeHealthCheck: {type: boolean}
        nics:
          type: array
          description: New bridges and VLANs, which apply while the VM is running
          items:
            type: object
            required: [number, bridge]
            properties:
              number: {type: integer, format: int32, minimum: 1, maximum: 4, description: The position of the NIC. The next free one adds a NIC}
              bridge: {type: string}
              vlan: {type: integer, format: int32, minimum: 1, maximum: 4094, description: Omit it for untagged traffic}
    Confirmation:
      type: object
      required: [confirm]
      properties:
        confirm: {type: string, description: The server name}
        state: {type: string, enum: [up, quarantined, maintenance, unreachable, frozen, out-of-reach, fencing, fenced, absent], description: 'The state that you saw. With any but fenced, the request only begins the fencing, so a retry is harmless. Default: the current state'}
        incarnation: {type: integer, minimum: 0, description: 'The incarnation that you saw. The request is refused if the server has rejoined since. Default: the current one'}
    Ticket:
      type: object
      required: [token, address, end]
      properties:
        token: {type: string, description: A single-use token for belay join}
        address: {type: string, description: The address to pass to belay join}
        end: {type: string, format: date-time, description: When the token expires}
    Removal:
      type: object
      required: [name, nodes]
      properties:
        name: {type: string}
        nodes: {type: array, items: {type: string}, description: The remaining nodes}
    Disarm:
      type: object
      required: [forSeconds, reason]
      properties:
        forSeconds: {type: integer, format: int32, minimum: 1, maximum: 86400}
        reason: {type: string, description: A note for other administrators}
        by: {type: string}
    VM:
      type: object
      required: [name, level, desired, state, protection, primary, secondary, movingTo, progress, transfer, turn, lockstep, epoch, explanation, trouble, current, address, failovers, failures, deleting, diskCopies, cpus, memoryMiB, priority, latencyBudgetMillis, onPowerOff, shutdownSeconds, guestAgent, screen, system, cdroms, firmware, cloudInit, placement, kernel, initrd, commandLine, disks, nics, warnings]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        level: {type: string, enum: [RESTART, COMPONENT, SYSTEM, null], nullable: true}
        desired: {type: string, enum: [RUNNING, STOPPED, null], nullable: true, description: The requested state}
        state: {type: string, description: 'Stopped, Waiting, Starting, Running, Raising (syncing), Lockstep, GoingSolo (leaving lockstep), Stopping, FailingOver or BackingOff. Absent after deletion'}
        protection: {type: string, enum: [SYNCING, UNPROTECTED, PROTECTED, DEGRADED], description: Whether the VM is protected against the next failure}
        primary: {type: string, nullable: true, description: 'The server that runs the VM. Null if there is none, or it is unknown'}
        secondary: {type: string, nullable: true, description: 'The server that runs the lockstep secondary or holds the disk mirror, or is syncing to do so'}
        declined: {type: string, description: 'Why the last memory copy for lockstep or a migration was given up. Omitted if it was not'}
        standbyOf: {type: string, description: 'The site that owns the VM. Omitted unless this is its standby'}
        healthState: {type: string, enum: [BOOTING, PASSING, FAILING], description: Omitted unless the VM runs and the state of its health check is known}
        movingTo: {type: string, nullable: true, description: 'The target of a requested live migration, or null'}
        progress: {allOf: [{$ref: '#/components/schemas/Progress'}], description: 'Sync progress, in state Raising'}
        transfer: {allOf: [{$ref: '#/components/schemas/Transfer'}], description: 'The copy that a starting, syncing or migrating VM waits for'}
        turn: {type: integer, format: int32, nullable: true, description: 'Position in the server''s start queue, counted from 1, while the VM is queued in state Starting'}
        lockstep: {allOf: [{$ref: '#/components/schemas/Lockstep'}], description: 'Checkpoint statistics, in state Lockstep. Not included in lists'}
        epoch: {type: integer, format: int64, description: Increases by one each time the right to run the VM is reassigned}
        explanation: {type: string, description: 'Human-readable status, cause and remedy. For a single VM, it also reports a guest agent that is not setting the clock'}
        trouble: {type: string, nullable: true, description: 'A current problem with the VM or its guest, or the reason it exited. Null if there is none'}
        current: {type: boolean, nullable: true, description: 'For a single VM, whether its coordinator confirmed this state. In a list, false if its server is not responding and otherwise null'}
        address: {type: string, nullable: true}
        failovers: {type: integer, format: int32, description: 'Total number of failovers, excluding planned migrations'}
        failures: {type: integer, format: int32, description: Number of consecutive failures to run}
        deleting: {type: boolean}
        diskCopies: {allOf: [{$ref: '#/components/schemas/DiskCopies'}], description: Null if the VM has no mirrored disks}
        cpus: {type: integer, format: int32, nullable: true}
        memoryMiB: {type: integer, format: int32, nullable: true}
        priority: {type: integer, format: int32, nullable: true}
        latencyBudgetMillis: {type: integer, format: int32, nullable: true}
        onPowerOff: {type: string, enum: [STOP, RESTART, null], nullable: true}
        shutdownSeconds: {type: integer, format: int32, nullable: true}
        guestAgent: {type: boolean, nullable: true}
        screen: {type: boolean, nullable: true, description: 'Null for VMs created before screens were supported, which have no screen'}
        system: {type: string, enum: [LINUX, WINDOWS, null], nullable: true}
        cdroms: {type: array, items: {$ref: '#/components/schemas/Cdrom'}}
        firmware: {type: string, enum: [BIOS, UEFI, UEFI_SECURE, null], nullable: true}
        cloudInit: {allOf: [{$ref: '#/components/schemas/CloudInit'}]}
        secureBoot2023: {type: boolean, description: Add Microsoft's 2023 Secure Boot certificates at each start if they are missing}
        vapic: {type: boolean, description: 'Whether the VM has the option ROM that speeds up 32-bit Windows XP and 2003. Absent for VMs from earlier releases, which have it'}
        cpu: {type: string, description: The CPU level or model. Absent if the VM uses the setting of its server}
        uuid: {type: string, description: The SMBIOS UUID. Absent if the VM has none}
        rng: {type: boolean, description: Present only if the VM has a random number device}
        tpm: {type: boolean, description: Present only if the VM has a TPM}
        generationId: {type: string, description: Changes when the VM is restored. Absent if the VM has none}
        cpuFlags: {type: array, items: {type: string}, description: Absent if the VM has none}
        hotplug: {type: boolean, description: Present only if the VM has this setting}
        maxCpus: {type: integer, format: int32, description: Absent if the VM has none}
        bootOrder: {type: array, items: {type: string}, description: 'Absent if the VM boots from its first disk, then from its CD drives'}
        healthCheck: {$ref: '#/components/schemas/HealthCheck'}
        description: {type: string, maxLength: 1000, description: One line about the VM}
        tags: {type: array, items: {type: string}, maxItems: 16}
        after: {type: array, items: {type: string}, maxItems: 16, description: The VMs that start before this one}
        adopted:
          type: object
          description: Present only if libvirt launches the VM
          required: [driver, domain, uuid]
          properties:
            driver: {type: string, enum: [QEMU, XEN]}
            domain: {type: string}
            uuid: {type: string}
        timeZone: {type: string, description: Present only if set}
        placement: {allOf: [{$ref: '#/components/schemas/Placement'}]}
        kernel: {type: string, nullable: true}
        initrd: {type: string, nullable: true}
        commandLine: {type: string, nullable: true}
        disks: {type: array, items: {$ref: '#/components/schemas/Disk'}}
        nics: {type: array, items: {$ref: '#/components/schemas/Nic'}}
        warnings: {type: array, items: {type: string}, description: 'Problems and side effects of the request, such as an address conflict or an aborted snapshot. Always empty in the response to a GET'}
        pending: {type: array, items: {$ref: '#/components/schemas/FieldChange'}, description: 'Present only if changes wait for the next start. The other fields already include them, and from has the running value'}
        adding: {$ref: '#/components/schemas/AddedDevices'}
    AddedDevices:
      type: object
      description: Present while a running VM is getting new disks, NICs or CPUs, and after that has failed
      required: [changes, waitsWhile, failure]
      properties:
        changes: {type: array, items: {$ref: '#/components/schemas/FieldChange'}, description: What the guest is about to get. The VM's other fields already include it}
        waitsWhile: {type: string, nullable: true, description: 'Why that has not begun, such as a running sync'}
        failure: {type: string, nullable: true, description: Why the last attempt left devices pending}
    CloudInit:
      type: object
      nullable: true
      required: [hostname, sshKeys, userData, instance]
      properties:
        hostname: {type: string, nullable: true}
        sshKeys: {type: array, items: {type: string}}
        userData: {type: string, nullable: true}
        instance: {type: string, nullable: true}
        address: {type: string}
        gateway: {type: string}
        dns: {type: array, items: {type: string}}
        networkConfig: {type: string}
        refreshNetwork: {type: boolean}
    Transfer:
      type: object
      nullable: true
      required: [bytes, totalBytes, waitingFor, throttlePercent, fallsBehind]
      properties:
        bytes: {type: integer, format: int64, description: 'Each step, such as hashing a disk or copying the memory, counts from zero'}
        totalBytes: {type: integer, format: int64, description: '0 while it is unknown. For a memory copy, an estimate that includes the pages to be sent again'}
        waitingFor: {type: string, nullable: true, description: 'The jobs behind which the copy is queued, or null'}
        throttlePercent: {type: integer, format: int32, description: The share of its CPU time that the guest is losing to a memory copy}
        fallsBehind: {type: boolean, description: Whether a memory copy is not expected to finish}
    Progress:
      type: object
      nullable: true
      required: [stage, percent, secondsLeft]
      properties:
        stage: {type: string, enum: [DISKS, MEMORY, LOCKSTEP, MIRROR, MIGRATION]}
        percent: {type: integer, format: int32, minimum: 0, maximum: 100}
        secondsLeft: {type: integer, format: int64, nullable: true, description: 'Estimated time remaining, or null if unknown'}
    Placement:
      type: object
      nullable: true
      description: 'Placement constraints, by server name'
      required: [only, prefer, avoid]
      properties:
        only: {type: array, items: {type: string}, description: Run only on these servers. Empty means any server}
        prefer: {type: array, items: {type: string}}
        avoid: {type: array, items: {type: string}}
        apart: {type: string, description: VMs with the same group avoid each other's servers}
    Disk:
      type: object
      required: [name, kind, path, format, sizeMiB, readOnly, bus]
      properties:
        name: {type: string}
        kind: {type: string, enum: [SHARED, EPHEMERAL, LOCAL, MIRRORED]}
        path: {type: string, nullable: true}
        format: {type: string, enum: [raw, qcow2]}
        sizeMiB: {type: integer, format: int32, description: 0 means the size of the file or image}
        readOnly: {type: boolean, description: Whether the disk is read-only for the guest}
        bus: {type: string, enum: [VIRTIO, SATA, FLASH, TPM], description: FLASH and TPM are used for the disks that Belay adds for Secure Boot and the TPM}
        fastPath: {type: boolean, description: Present only if true}
        slot: {type: integer, format: int32, description: Present only if it does not follow from the position in the list}
        preallocate: {type: boolean, description: Present only if true}
    Cdrom:
      type: object
      required: [name, image]
      properties:
        name: {type: string}
        image: {type: string, nullable: true, description: Null if the drive is empty}
        slot: {type: integer, format: int32, description: Present only if it does not follow from the position in the list}
    DiskCopies:
      type: object
      nullable: true
      description: What the cluster log records about the copies of a VM's mirrored disks. Nothing is recorded until the update from 0.4.0 is final
      required: [comparedAt, comparing, differingBytes, differingServers, firstDifference, remedy, awaitsConfirmation, copies, incidents]
      properties:
        comparedAt: {type: string, format: date-time, nullable: true, description: 'When a scheduled or requested comparison last reached the end of the disks, whatever it found. Null if none has'}
        comparing: {type: boolean, description: 'Whether a scheduled comparison has begun, but not ended. It may be waiting for its turn, or for the VM to run with both copies'}
        differingBytes: {type: integer, format: int64, description: A lower bound for the differences that are not repaired yet}
        differingServers: {type: array, items: {type: string}, description: 'The two servers between whose copies an operator must choose, or none. The first was running the VM at the comparison'}
        firstDifference: {allOf: [{$ref: '#/components/schemas/DiskPlace'}], description: Where the differences that are not repaired yet begin}
        remedy: {type: string, nullable: true, description: 'What to do if every up-to-date copy is lost, so that Belay cannot repair it'}
        awaitsConfirmation: {type: boolean, description: 'Whether the VM was started from a damaged copy, and its backups are doubtful until confirmVmData'}
        copies: {type: array, items: {$ref: '#/components/schemas/DiskCopy'}, description: The last report of each server that has made one}
        incidents: {type: array, items: {$ref: '#/components/schemas/DiskCopyIncident'}, description: 'The last ten, oldest first'}
    DiskPlace:
      type: object
      nullable: true
      required: [disk, offset]
      properties:
        disk: {type: string}
        offset: {type: integer, format: int64, description: In bytes}
    DiskCopy:
      type: object
      required: [server, upToDate, verdict, reason]
      properties:
        server: {type: string}
        upToDate: {type: boolean, description: Whether the copy received every write}
        verdict: {type: string, enum: [SOUND, SUSPECT, UNLINKED, DAMAGED], description: 'SUSPECT: something other than Belay may have changed it. UNLINKED: a file was deleted or replaced while it was open. DAMAGED: it lacks data that it once had'}
        reason: {type: string, nullable: true, description: Null if the copy is sound}
    DiskCopyIncident:
      type: object
      description: 'A fault of a copy, or what Belay did about it'
      required: [at, server, description, acknowledged]
      properties:
        at: {type: string, format: date-time}
        server: {type: string, description: The server whose copy it concerns}
        description: {type: string}
        acknowledged: {type: boolean, description: 'Whether a later verifyVm has found nothing, or confirmVmData has settled it'}
    OutdatedCopies:
      type: object
      required: [refusal, copies]
      properties:
        refusal: {type: string, nullable: true, description: Why the VM cannot start from any of the copies now}
        copies: {type: array, items: {$ref: '#/components/schemas/OutdatedCopy'}, description: 'Newest first. With all=true, the up-to-date copies come first, and the rest is in no particular order'}
    OutdatedCopy:
      type: object
      required: [server, outdatedSince, usable, explanation]
      properties:
        server: {type: string}
        outdatedSince: {type: string, format: date-time, nullable: true, description: 'When the copy fell behind. Null if that is unknown, or if it is up to date'}
        usable: {type: boolean}
        explanation: {type: string, description: 'What a start from this copy would lose, or why it is impossible. With all=true, also whether it is suspect or damaged'}
    DiskFiles:
      type: object
      required: [disks, silent]
      properties:
        disks: {type: array, items: {$ref: '#/components/schemas/DiskFile'}}
        silent: {type: array, items: {type: string}, description: Servers that did not respond. Their files are not listed}
    DiskFile:
      type: object
      description: One server's copy of a mirrored disk, or the sectors that were saved before a repair overwrote them
      required: [server, vm, disk, path, sizeMiB, usedMiB, written, whole, newest, free, explanation]
      properties:
        server: {type: string}
        vm: {$ref: '#/components/schemas/VmName'}
        disk: {type: string}
        path: {type: string}
        sizeMiB: {type: integer, format: int32}
        usedMiB: {type: integer, format: int32, description: Space used on the server}
        written: {type: string, format: date-time}
        whole: {type: boolean, description: 'False if the copy is incomplete, holds only saved sectors, or has its latest writes in a separate overlay file'}
        newest: {type: boolean, nullable: true, description: True if no other server has newer data. Null if unknown}
        free: {type: boolean, description: True if no VM uses or may need the file}
        explanation: {type: string}
    Nic:
      type: object
      required: [bridge, mac, address, model]
      properties:
        bridge: {type: string}
        mac: {type: string}
        address: {type: string, nullable: true}
        model: {type: string, enum: [VIRTIO, E1000E, E1000, RTL8139]}
        vhost: {type: boolean, description: Present only if true}
        slot: {type: integer, format: int32, description: Present only if it does not follow from the position in the list}
        vlan: {type: integer, format: int32, nullable: true, description: Present only if set}
        ipv6: {type: string, enum: [DROPPED, HELD], description: Present only if HELD}
    Lockstep:
      type: object
      nullable: true
      description: 'Lockstep overhead. Totals count from when lockstep was established, or the node''s process started'
      required: [vm, checkpoints, diverged, pausedMillis, sentBytes, perSecond, pauseMillis, longestPauseMillis, bytesPerCheckpoint, delayMillis, budgetMillis]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        checkpoints: {type: integer, format: int64, description: Total number of checkpoints}
        diverged: {type: integer, format: int64, description: 'Total number of checkpoints that were triggered early, because the primary and secondary diverged or the secondary produced no output'}
        pausedMillis: {type: integer, format: int64, description: Total time that the VM was paused for checkpoints}
        sentBytes: {type: integer, format: int64, nullable: true, description: Total checkpoint data sent to the secondary. Null if unknown}
        perSecond: {type: number, description: Checkpoints per second over the last five seconds}
        pauseMillis: {type: integer, format: int64, description: Median checkpoint pause over the last five seconds}
        longestPauseMillis: {type: integer, format: int64, description: Longest checkpoint pause over the last five seconds}
        bytesPerCheckpoint: {type: integer, format: int64, nullable: true, description: Checkpoint size over the last five seconds}
        delayMillis: {type: integer, format: int64, description: 'The interval between periodic checkpoints: budgetMillis, within the configured bounds'}
        budgetMillis: {type: integer, format: int64, description: The VM's latency budget}
    Failover:
      type: object
      required: [number, cause, from, to, startedAt, endedAt, totalMs, steps, planned, guest]
      properties:
        number: {type: integer, format: int32, description: 'Sequence number of the failover, counted from 1. It is 0 for a planned migration'}
        cause: {type: string}
        from: {type: string}
        to: {type: string, nullable: true}
        startedAt: {type: string, format: date-time, description: When the failure was first detected}
        endedAt: {type: string, format: date-time, nullable: true, description: Null while in progress}
        totalMs: {type: integer, format: int64, nullable: true, description: Until the VM ran again and passed any health check}
        steps: {type: array, items: {$ref: '#/components/schemas/Step'}}
        planned: {type: boolean, description: 'True for a switchover or migration, which does not count as a failover'}
        guest: {type: string, nullable: true, enum: [BOOTING, FAILING, UNKNOWN, null], description: 'Set if the VM ran again, but its guest has not passed its health check. UNKNOWN means that this boot is over. Unless it is BOOTING, the times end when the VM ran again'}
    Step:
      type: object
      required: [at, afterMs, where, what, tookMs]
      properties:
        at: {type: string, format: date-time, description: Wall-clock time on the node named in the where field}
        afterMs: {type: integer, format: int64, description: Time since the failure was first detected}
        where: {type: string}
        what: {type: string}
        tookMs: {type: integer, format: int64, nullable: true, description: Null if the step has no duration}
    Node:
      type: object
      required: [name, role, state, reachable, address, api, voter, incarnation, memoryMiB, reservedMiB, freeMiB, qemu, machine, accelerator, cpu, lockstep, vms, secondaries, maintenance, explanation, clockAheadSeconds, health, components, openToAll, cutOffFrom, needed, lockstepSecureBoot]
      properties:
        name: {type: string}
        role: {type: string, enum: [server, witness]}
        state: {type: string, enum: [up, unreachable, fencing, fenced, maintenance, quarantined, frozen, out-of-reach, absent]}
        reachable: {type: boolean}
        address: {type: string}
        api: {type: string}
        voter: {type: boolean, description: Whether the node counts toward quorum}
        incarnation: {type: integer, format: int64, nullable: true}
        memoryMiB: {type: integer, format: int32, nullable: true}
        reservedMiB: {type: integer, format: int32, nullable: true}
        freeMiB: {type: integer, format: int32, nullable: true}
        qemu: {type: string, nullable: true, description: The QEMU version}
        machine: {type: string, nullable: true, description: The machine type given to VMs that start on this server}
        accelerator: {type: string, nullable: true, description: 'What runs guests on this server: kvm, or tcg for emulation'}
        cpu: {type: string, nullable: true, description: 'The CPU that guests get, for display: model, vendor, missing features and clock rate'}
        lockstep: {type: boolean, nullable: true, description: Whether the server supports lockstep}
        vms: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: VMs running on this server}
        secondaries: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: 'VMs that have, or are syncing, a secondary or mirror on this server'}
        maintenance: {allOf: [{$ref: '#/components/schemas/Maintenance'}]}
        explanation: {type: string}
        clockAheadSeconds: {type: integer, format: int64, nullable: true, description: 'Clock offset from the responding node, negative if behind. Null if the offset is under 2 s or the node is unreachable'}
        health: {type: string, nullable: true, enum: [DEGRADED, FAILED, null], description: 'Health of the worst component except links to other servers, or null if none is known to be unhealthy'}
        components: {type: array, items: {$ref: '#/components/schemas/Component'}, description: 'Component health, as last reported'}
        openToAll: {type: boolean, nullable: true, description: Whether the node's API accepts remote requests without a token. Null if not yet reported}
        cutOffFrom: {type: array, items: {type: string}, description: 'Nodes that cannot communicate with this one in at least one direction, although other nodes can reach both'}
        needed: {type: boolean, description: Whether losing this node would cost the cluster its quorum}
        lockstepSecureBoot: {type: boolean, nullable: true, description: Whether the server supports lockstep for VMs with Secure Boot}
    Component:
      type: object
      description: A part of a server that can fail independently
      required: [kind, name, health, why]
      properties:
        kind: {type: string, enum: [DISK, UPLINK, MEMORY, TEMPERATURE, DRIVE, PRESSURE, DISK_SPEED, LINK_LOSS, LINK_DELAY, RAID, ZFS_POOL, POWER_SUPPLY, FAN, BOND]}
        name: {type: string, description: 'Distinguishes components of the same kind, such as the bridge of an uplink'}
        health: {type: string, enum: [HEALTHY, UNKNOWN, DEGRADED, FAILED]}
        why: {type: string, description: The reason for the health status. A healthy component may carry a low-space warning}
    Maintenance:
      type: object
      nullable: true
      required: [since, restartVms, empty, remaining, unprotected]
      properties:
        since: {type: string, format: date-time}
        restartVms: {type: boolean}
        empty: {type: boolean}
        remaining: {type: array, items: {$ref: '#/components/schemas/Departure'}, description: 'VMs that are still on the server, or were stopped there and have not restarted yet'}
        unprotected: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: VMs that have no mirror or secondary because this server is in maintenance mode}
    Departure:
      type: object
      required: [vm, moves, why]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        moves: {type: boolean, description: Whether the VM will leave the server automatically}
        why: {type: string}
    Overview:
      type: object
      required: [node, status, nodes, vms, lately]
      properties:
        node: {type: string, description: The responding node}
        status: {$ref: '#/components/schemas/Status'}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeLine'}}
        vms: {type: array, items: {$ref: '#/components/schemas/VmLine'}}
        lately: {type: array, items: {$ref: '#/components/schemas/Passage'}, description: 'Recent failovers and migrations of all VMs, newest first'}
    NodeLine:
      type: object
      required: [name, role, state, api, memoryMiB, freeMiB, vms, ifItDies, voter, reachable]
      properties:
        name: {type: string}
        role: {type: string, enum: [server, witness]}
        state: {type: string, description: See Node}
        api: {type: string}
        memoryMiB: {type: integer, format: int32, nullable: true}
        freeMiB: {type: integer, format: int32, nullable: true}
        vms: {type: integer, format: int32, description: Number of running VMs}
        ifItDies: {type: string, nullable: true, description: 'A short prediction of what happens if this server fails. Null for witnesses, for unreachable servers, and in clusters with more than eight servers'}
        voter: {type: boolean, description: Whether the node counts toward quorum}
        reachable: {type: boolean}
    VmLine:
      type: object
      required: [name, level, condition, primary, secondary, lockstep, percent, tags, address, cpus, memoryMiB, guestAgent, pending, standby]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        level: {type: string, enum: [RESTART, COMPONENT, SYSTEM]}
        condition: {type: string, enum: ['OFF', STOPPING, REBOOTING, DOWN, PERHAPS_DOWN, STARTING, UNPROTECTED, SYNCING, PROTECTED]}
        primary: {type: string, nullable: true, description: 'The server where the VM is, or may be, running'}
        secondary: {type: string, nullable: true}
        lockstep: {type: boolean, description: Whether the VM is in lockstep}
        percent: {type: integer, format: int32, nullable: true, description: 'Sync progress, or null if the VM is not syncing'}
        tags: {type: array, items: {type: string}}
        address: {type: string, nullable: true, description: The first address in the specification}
        cpus: {type: integer, format: int32}
        memoryMiB: {type: integer, format: int32}
        guestAgent: {type: boolean}
        pending: {type: boolean, description: Whether changes wait for the next start}
        standby: {type: boolean, description: Whether another site owns the VM}
    Passage:
      type: object
      description: 'A failover, migration or local restart of one VM'
      required: [vm, startedAt, from, to, totalMs, planned, cause, guest]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        startedAt: {type: string, format: date-time}
        from: {type: string}
        to: {type: string, nullable: true}
        totalMs: {type: integer, format: int64, nullable: true, description: Null while in progress}
        planned: {type: boolean}
        cause: {type: string}
        guest: {type: string, nullable: true, enum: [BOOTING, FAILING, UNKNOWN, null], description: 'Set if the VM ran again, but its guest has not passed its health check. UNKNOWN means that this boot is over. Unless it is BOOTING, the times end when the VM ran again'}
    Status:
      type: object
      required: [health, sentence, scope, act, concerns]
      properties:
        health: {type: string, enum: [HEALTHY, UNKNOWN, DEGRADED, FAILED], description: FAILED means that a VM is down. UNKNOWN means that the responding node may be isolated}
        sentence: {type: string}
        scope: {type: string, description: A summary of the VMs and servers covered}
        act: {type: boolean, description: Whether an administrator needs to act}
        concerns: {type: array, items: {$ref: '#/components/schemas/Concern'}, description: 'Problems, most urgent first'}
        log: {$ref: '#/components/schemas/LogSize'}
    LogSize:
      type: object
      description: 'The size of the cluster log on this node. Only in listConcerns, and only on a voter that has caught up'
      required: [events, bytes, archiveBytes, freeBytes]
      properties:
        events: {type: integer, format: int64, description: The events that are not trimmed}
        bytes: {type: integer, format: int64, description: Without the archive}
        archiveBytes: {type: integer, format: int64}
        freeBytes: {type: integer, format: int64, description: On its file system}
    Concern:
      type: object
      description: 'A problem, reported once per root cause'
      required: [id, kind, urgency, since, title, why, todo, down, unprotected, planned]
      properties:
        id: {type: string, description: Stable for as long as the problem lasts}
        kind: {type: string, enum: [VOTES, DISARMED, SERVER, WITNESS, COMPONENT, NETWORK, CLOCK, FENCE_AGENT, ACCESS, DRILL, BACKUP, VM, ALERTS, SITE]}
        urgency: {type: string, enum: [NOW, SOON, NONE], description: 'NOW: VMs stay down until you act. SOON: act before the next failure. NONE: the condition is intentional or recovers automatically'}
        since: {type: string, format: date-time, nullable: true, description: Null if unknown}
        title: {type: string}
        why: {type: string}
        todo: {type: string, description: 'The remedy, or empty if no action is needed'}
        down: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: VMs that should be running but appear to be down}
        unprotected: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: Running VMs that are not protected against the next failure}
        planned: {type: boolean, description: 'An operator''s work causes it, such as a drill, a migration or a reboot'}
    Forecast:
      type: object
      required: [server, sentence, inShort, why, fates]
      properties:
        server: {type: string}
        sentence: {type: string}
        inShort: {type: string}
        why: {type: string}
        fates: {type: array, items: {$ref: '#/components/schemas/Fate'}, description: The predicted outcome for each affected VM}
    Fate:
      type: object
      required: [vm, outcome, server, copyOn, afterMs, explanation]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        outcome: {type: string, enum: [STAYS_DOWN, STANDS_STILL, BOOTS, TAKEN_OVER, RUNS_ON], description: 'STANDS_STILL: the VM pauses until there is a quorum again or its hung disk responds. TAKEN_OVER: the secondary takes over with memory intact. RUNS_ON: the VM keeps running but loses its mirror or secondary'}
        server: {type: string, nullable: true, description: The server that would run the VM}
        copyOn: {type: string, nullable: true, description: The preferred server for the new mirror or secondary}
        afterMs: {type: integer, format: int64, nullable: true, description: The longest failover of this kind measured in this cluster}
        explanation: {type: string}
    Drill:
      type: object
      description: 'If there has been no drill, all fields except server, sentence and vms are null'
      required: [server, stage, startedAt, asForecast, sentence, secondsLeft, vms]
      properties:
        server: {type: string}
        stage: {type: string, enum: [CUT, RETURNING, BACK, AWAY, null], nullable: true, description: 'BACK: the drill is over and the server has rejoined. AWAY: the drill is over but the server needs attention'}
        startedAt: {type: string, format: date-time, nullable: true}
        asForecast: {type: boolean, nullable: true, description: Whether the result matched the prediction. Null until the drill is over}
        sentence: {type: string, description: Human-readable progress or result}
        secondsLeft: {type: integer, format: int64, nullable: true, description: Time until the server is reconnected. Null unless it is isolated}
        vms: {type: array, items: {$ref: '#/components/schemas/Trial'}, description: The VMs covered by the prediction}
    DrillTime:
      type: object
      required: [at]
      properties:
        at: {type: string, description: 'Time of day, such as 03:00. A drill may start up to an hour later'}
        zone: {type: string, default: UTC, description: 'Time zone, such as Europe/Berlin'}
        switchOff: {type: boolean, description: Off by default. Allow fence agents to power off servers. You must power them on again yourself}
    DrillPlan:
      type: object
      description: 'For at, zone and switchOff, see DrillTime. They are null if no drills are scheduled'
      required: [at, zone, switchOff, last]
      properties:
        at: {type: string, nullable: true}
        zone: {type: string, nullable: true}
        switchOff: {type: boolean, nullable: true}
        last: {type: array, items: {$ref: '#/components/schemas/PastDrill'}, description: The latest scheduled or manual drill for each server}
    PastDrill:
      type: object
      required: [server, at, course, result]
      properties:
        server: {type: string}
        at: {type: string, format: date-time}
        course: {type: string, enum: [UNKNOWN, AS_FORECAST, OTHERWISE, REFUSED], description: UNKNOWN means that the drill is in progress or the node monitoring it failed}
        result: {type: string, description: A human-readable explanation}
    Trial:
      type: object
      required: [vm, forecast, measured]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        forecast: {$ref: '#/components/schemas/Fate'}
        measured: {allOf: [{$ref: '#/components/schemas/Measured'}], description: Null if there is no result yet or the VM has been stopped}
    Measured:
      type: object
      nullable: true
      required: [outcome, server, afterMs]
      properties:
        outcome: {type: string, enum: [STAYS_DOWN, STANDS_STILL, BOOTS, TAKEN_OVER, RUNS_ON], description: See Fate}
        server: {type: string, nullable: true, description: The server that runs the VM}
        afterMs: {type: integer, format: int64, nullable: true, description: Time from failure detection until the VM was running again. Null if it kept running}
    Session:
      type: object
      required: [open, name, role, vms, end, loginAt, certificate, totp, totpRequired, files]
      properties:
        open: {type: boolean}
        name: {type: string, description: The username. The value somebody means that this node requires no login}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        end: {type: string, format: date-time, nullable: true, description: 'When the session expires, or null if it does not'}
        loginAt: {type: string, nullable: true, description: 'The URL for remote logins, or null if it is the configured address'}
        certificate: {type: string, nullable: true, description: Fingerprint of the self-signed certificate served at that URL}
        totp: {type: boolean, description: Whether the user has two-factor login}
        totpRequired: {type: boolean, description: Whether all local users need it}
        files: {$ref: '#/components/schemas/Files'}
    Closed:
      type: object
      required: [open]
      properties:
        open: {type: boolean}
    Login:
      type: object
      required: [password]
      properties:
        name: {type: string}
        invitation: {type: string, maxLength: 500, description: Replaces name at the first login. Either the invitation code or the whole line printed by belay user add}
        password: {type: string, description: 'At the first login, a new password of at least 8 characters'}
        from: {type: string, description: A client name to show in the session list}
        code: {type: string, description: 'A one-time code or recovery code. Send it after the problem code-required'}
    Role: {type: string, enum: [METRICS, VIEWER, OPERATOR, ADMIN]}
    Vms: {type: array, items: {type: string}, description: 'Restricts access to VMs that match these patterns, with * as a wildcard. Empty grants access to all VMs and the cluster'}
    Files: {type: boolean, description: 'Whether the files in the backups of these VMs may be listed and downloaded. An admin always may'}
    User:
      type: object
      required: [name, role, vms, invitedUntil, logins, totp, files]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        invitedUntil: {type: string, format: date-time, nullable: true, description: 'When the invitation expires, or null if the user has set a password'}
        logins: {type: array, items: {$ref: '#/components/schemas/LoginEntry'}}
        totp: {type: boolean, description: Whether the user has two-factor login}
        files: {$ref: '#/components/schemas/Files'}
    LoginEntry:
      type: object
      required: [from, end]
      properties:
        from: {type: string, description: The client machine or browser}
        end: {type: string, format: date-time}
    NewUser:
      type: object
      required: [name, role]
      properties:
        name: {type: string, pattern: '^[a-z][a-z0-9.-]{0,39}$'}
        role: {type: string, description: 'viewer, operator or admin'}
        vms: {$ref: '#/components/schemas/Vms'}
        files: {$ref: '#/components/schemas/Files'}
    Invitation:
      type: object
      required: [name, role, vms, word, api, end]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        word: {type: string, description: A single-use invitation code for belay login. The part after the dot is the fingerprint of the node's self-signed certificate}
        api: {type: string, description: The login URL}
        end: {type: string, format: date-time, description: When the invitation code expires}
    Token:
      type: object
      required: [name, role, vms, end, expired, files]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        end: {type: string, format: date-time}
        expired: {type: boolean}
        files: {$ref: '#/components/schemas/Files'}
    Permissions:
      type: object
      required: [role]
      properties:
        role: {type: string, description: 'viewer, operator or admin'}
        vms: {$ref: '#/components/schemas/Vms'}
        files: {$ref: '#/components/schemas/Files'}
    Changed:
      type: object
      required: [changed, warnings]
      properties:
        changed: {type: string}
        warnings: {type: array, items: {type: string}}
    TotpKey:
      type: object
      required: [key, uri, qr]
      properties:
        key: {type: string, description: In Base32}
        uri: {type: string}
        qr: {type: array, items: {type: string}, description: 'The URI as a QR code without its border. Each row has 1 for a dark module, and 0 for a light one'}
    TotpProof:
      type: object
      required: [password, code]
      properties:
        password: {type: string}
        code: {type: string, description: A one-time code or recovery code}
    TotpSetup:
      type: object
      required: [password, key, code]
      properties:
        password: {type: string}
        key: {type: string}
        code: {type: string, description: The current code for that key}
    RecoveryCodes:
      type: object
      required: [recoveryCodes]
      properties:
        recoveryCodes: {type: array, items: {type: string}}
    TotpPolicy:
      type: object
      required: [totpRequired]
      properties:
        totpRequired: {type: boolean}
    Directory:
      type: object
      required: [name, servers, caCertificate, baseDn, bindDn, userAttribute, groups]
      properties:
        name: {type: string}
        servers: {type: array, items: {type: string}, description: 'Up to 4 URLs. ldap:// uses StartTLS'}
        caCertificate: {type: string, nullable: true, description: In PEM. Defaults to the system's certificate authorities}
        baseDn: {type: string, description: It must contain the users and their groups}
        bindDn: {type: string}
        userAttribute: {type: string, default: sAMAccountName}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupRole'}}
    DirectorySettings:
      type: object
      required: [servers, baseDn, bindDn, groups]
      properties:
        bindPassword: {type: string, description: 'Defaults to the current one, unless a server or the certificate is new'}
        servers: {type: array, items: {type: string}, description: 'Up to 4 URLs. ldap:// uses StartTLS'}
        caCertificate: {type: string, nullable: true, description: In PEM. Defaults to the system's certificate authorities}
        baseDn: {type: string, description: It must contain the users and their groups}
        bindDn: {type: string}
        userAttribute: {type: string, default: sAMAccountName}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupRole'}}
    GroupRole:
      type: object
      required: [group, role]
      properties:
        group: {type: string, description: 'A distinguished name, or a value of the groups claim'}
        role: {type: string, description: 'viewer, operator or admin'}
        vms: {$ref: '#/components/schemas/Vms'}
        files: {$ref: '#/components/schemas/Files'}
    ProviderTest:
      type: object
      required: [server, works, result, groups]
      properties:
        server: {type: string}
        works: {type: boolean}
        result: {type: string}
        groups: {type: array, items: {type: string}, description: 'All groups of the user, including nested ones'}
    Provider: {oneOf: [{$ref: '#/components/schemas/Directory'}, {$ref: '#/components/schemas/OidcProvider'}]}
    ProviderSettings: {oneOf: [{$ref: '#/components/schemas/DirectorySettings'}, {$ref: '#/components/schemas/OidcSettings'}]}
    OidcProvider:
      type: object
      required: [name, issuer, caCertificate, clientId, scopes, groupsClaim, groups]
      properties:
        name: {type: string}
        issuer: {type: string}
        caCertificate: {type: string, nullable: true, description: In PEM. Defaults to the system's certificate authorities}
        clientId: {type: string}
        scopes: {type: array, items: {type: string}, description: Requested besides openid and profile}
        groupsClaim: {type: string, default: groups}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupRole'}}
    OidcSettings:
      type: object
      required: [issuer, clientId, groups]
      properties:
        clientSecret: {type: string, description: 'Defaults to the current one, unless the issuer, client or certificate is new'}
        issuer: {type: string}
        caCertificate: {type: string, nullable: true, description: In PEM. Defaults to the system's certificate authorities}
        clientId: {type: string}
        scopes: {type: array, items: {type: string}, description: Requested besides openid and profile}
        groupsClaim: {type: string, default: groups}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupRole'}}
    OidcProviderNames:
      type: object
      required: [providers]
      properties:
        providers: {type: array, items: {type: string}}
    OidcRedirect:
      type: object
      required: [url]
      properties:
        url: {type: string}
    OidcCallback:
      type: object
      required: [state]
      properties:
        code: {type: string, description: Required unless there is an error}
        error: {type: string}
        error_description: {type: string}
        state: {type: string}
        iss: {type: string}
    DeviceLogin:
      type: object
      required: [deviceCode, userCode, url, intervalSeconds, expiresInSeconds]
      properties:
        deviceCode: {type: string}
        userCode: {type: string}
        url: {type: string}
        intervalSeconds: {type: integer, format: int64}
        expiresInSeconds: {type: integer, format: int64}
    DevicePoll:
      type: object
      required: [deviceCode]
      properties:
        deviceCode: {type: string}
        from: {type: string, description: A client name to show in the session list}
    DevicePending:
      type: object
      required: [slowDown]
      properties:
        slowDown: {type: boolean, description: Whether to poll 5 seconds less often}
    AlertChannel:
      type: object
      description: 'Which fields it has depends on its type'
      required: [name]
      properties:
        type: {type: string, enum: [webhook, mail, snmp, syslog]}
        inform: {type: boolean, description: 'SNMP: send informs, which the receiver acknowledges, instead of traps'}
        authentication: {type: string, description: 'SNMP version 3: sha1, sha256 (the default) or sha512'}
        engineId: {type: string, description: 'SNMP version 3: the engine ID of the traps, in hexadecimal. Random by default, and kept by later changes'}
        caCertificate: {type: string, description: "Syslog: the authority to trust, in PEM format, instead of the system's"}
        facility: {type: string, description: 'Syslog: daemon (the default), or local0 to local7'}
        activity: {type: boolean, description: 'Syslog: also send the activity log'}
        encrypted: {type: boolean, description: 'SNMP version 3: whether it has a privacy password'}
        name: {type: string}
        host: {type: string}
        to: {type: string, description: 'Recipients, separated by commas'}
        server: {type: string}
        port: {type: integer, format: int32, description: 0 for the usual port}
        tls: {type: string, enum: [starttls, 'on', 'off']}
        user: {type: string}
        from: {type: string}
        format: {type: string, description: The format of a webhook. auto detects it from the URL}
    AlertChannelSettings:
      type: object
      description: 'A webhook needs url, and a mail channel needs to and server. Syslog needs type and server. SNMP needs those, and community or user and password'
      properties:
        type: {type: string, enum: [webhook, mail, snmp, syslog], description: 'Defaults to mail if to or server is set, and otherwise to webhook'}
        inform: {type: boolean, description: 'SNMP: send informs, which the receiver acknowledges, instead of traps'}
        authentication: {type: string, description: 'SNMP version 3: sha1, sha256 (the default) or sha512'}
        engineId: {type: string, description: 'SNMP version 3: the engine ID of the traps, in hexadecimal. Random by default, and kept by later changes'}
        caCertificate: {type: string, description: "Syslog: the authority to trust, in PEM format, instead of the system's"}
        facility: {type: string, description: 'Syslog: daemon (the default), or local0 to local7'}
        activity: {type: boolean, description: 'Syslog: also send the activity log'}
        community: {type: string, description: 'SNMP version 2c. Defaults to the current one, unless server or port is new'}
        privacyPassword: {type: string, description: 'SNMP version 3: encrypts with AES-128. Defaults to the current one if password does'}
        url: {type: string}
        password: {type: string, description: 'Defaults to the current one, unless server, port, tls or user is new'}
        to: {type: string, description: 'Recipients, separated by commas'}
        server: {type: string}
        port: {type: integer, format: int32, description: 0 for the usual port}
        tls: {type: string, enum: [starttls, 'on', 'off']}
        user: {type: string}
        from: {type: string}
        format: {type: string, description: The format of a webhook. auto detects it from the URL}
    TokenWish:
      type: object
      required: [name, role, forSeconds]
      properties:
        name: {type: string, pattern: '^[a-z][a-z0-9.-]{0,39}$'}
        role: {type: string, description: 'metrics, viewer, operator or admin'}
        vms: {$ref: '#/components/schemas/Vms'}
        files: {$ref: '#/components/schemas/Files'}
        forSeconds: {type: integer, format: int32, minimum: 60, maximum: 31622400}
    NewToken:
      type: object
      required: [name, role, vms, token, end]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        token: {type: string}
        end: {type: string, format: date-time}
    Removed:
      type: object
      required: [removed]
      properties:
        removed: {type: string}
        warnings: {type: array, items: {type: string}, description: Only for a user}
    Disarming:
      type: object
      description: 'While automatic failover is armed, all fields except the first are null'
      required: [disarmed, since, until, by, reason, leftSeconds]
      properties:
        disarmed: {type: boolean}
        since: {type: string, format: date-time, nullable: true}
        until: {type: string, format: date-time, nullable: true, description: According to the responding node's clock}
        by: {type: string, nullable: true}
        reason: {type: string, nullable: true}
        leftSeconds: {type: integer, format: int64, nullable: true}
    Versions:
      type: object
      required: [version, next, since, due, nodes]
      properties:
        version: {type: integer, format: int32, description: 'The cluster version, which determines the formats that nodes store and send'}
        next: {type: integer, format: int32, nullable: true, description: 'The next cluster version, or null if this node supports no newer one'}
        since: {type: string, format: date-time, nullable: true, description: Since when all nodes have been up and support the next version. Otherwise null}
        due: {type: string, format: date-time, nullable: true, description: When the cluster version will be raised automatically}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeVersions'}}
        clusterId: {type: string, nullable: true, description: The ID recorded in this cluster's backups. Null until the first VM is created}
    NodeVersions:
      type: object
      required: [name, release, speaks]
      properties:
        name: {type: string}
        release: {type: string, nullable: true, description: Null if the node is unreachable or runs one of the first two releases}
        speaks: {type: array, items: {type: integer, format: int32}, description: The cluster versions that the node supports. Empty if it is unreachable}
    Links:
      type: object
      required: [links, paths, warnings]
      properties:
        links: {type: array, items: {$ref: '#/components/schemas/Link'}}
        paths: {type: array, items: {$ref: '#/components/schemas/LinkPath'}, description: Only between reachable nodes that share several links}
        warnings: {type: array, items: {type: string}}
    Link:
      type: object
      required: [subnet, preferred, addresses]
      properties:
        subnet: {type: string}
        preferred: {type: boolean}
        addresses: {type: array, items: {$ref: '#/components/schemas/LinkAddress'}}
    LinkAddress:
      type: object
      required: [node, address]
      properties:
        node: {type: string}
        address: {type: string}
    LinkPath:
      type: object
      required: [from, to, link, state, inUse, lossPercent, roundTripMicros]
      properties:
        from: {type: string}
        to: {type: string}
        link: {type: string, description: 'A subnet, or main'}
        state: {type: string, enum: [UP, LOSSY, DOWN, UNKNOWN]}
        inUse: {type: boolean}
        lossPercent: {type: integer, format: int32}
        roundTripMicros: {type: integer, format: int32}
    HealthCheck:
      type: object
      required: [type]
      properties:
        type: {type: string, description: 'agent, tcp or watchdog; uppercase in responses'}
        port: {type: integer, format: int32, description: Required for tcp}
        address: {type: string, description: 'For tcp. Default: the first address of the VM'}
        timeoutSeconds: {type: integer, format: int32, default: 120, description: How long probes must fail}
        bootSeconds: {type: integer, format: int32, default: 600, description: How long a booting guest has to pass}
        restart: {type: boolean, default: false}
        maxRestarts: {type: integer, format: int32, default: 3, description: The limit within 24 hours}
    Shutdown:
      type: object
      required: [phase, withinSeconds, vms, remaining, nodes]
      properties:
        phase: {type: string, enum: [STOPPING_VMS, POWERING_OFF, STARTING_VMS, NONE]}
        withinSeconds: {type: integer, format: int64}
        vms: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: The VMs that start again afterward}
        remaining: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: The VMs that have not stopped yet}
        nodes: {type: array, items: {type: string}, description: The nodes that take part}
    Capacity:
      type: object
      required: [enforced, shortfalls]
      properties:
        enforced: {type: boolean}
        shortfalls: {type: array, items: {$ref: '#/components/schemas/Shortfall'}}
    Shortfall:
      type: object
      required: [vm, failedServer, missingMiB, explanation]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        failedServer: {type: string, nullable: true, description: Null if the VM cannot even start now}
        missingMiB: {type: integer, format: int32}
        explanation: {type: string}
    Encryption:
      type: object
      required: [wanted, closed, nodes]
      properties:
        wanted: {type: boolean, description: Whether encryption is enabled}
        closed: {type: boolean, description: Whether all nodes use encryption and unencrypted traffic is blocked}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeSpeech'}}
    NodeSpeech:
      type: object
      required: [name, reachable, key, encrypted, closed]
      properties:
        name: {type: string}
        reachable: {type: boolean}
        key: {type: string, nullable: true, description: 'The public key, or null if the node has not published one'}
        encrypted: {type: boolean, description: Whether the node encrypts all traffic to other nodes}
        closed: {type: boolean, description: Whether the node blocks unencrypted cluster traffic}
    Events:
      type: object
      required: [events, next]
      properties:
        events: {type: array, items: {$ref: '#/components/schemas/Event'}}
        next: {type: integer, format: int64, description: The offset of the next page}
    Event:
      type: object
      required: [offset, entity, kind, name, sequenceNr, at, event]
      properties:
        offset: {type: integer, format: int64}
        entity: {type: string}
        kind: {type: string, description: 'vm, server or cluster'}
        name: {type: string}
        sequenceNr: {type: integer, format: int64}
        at: {type: string, format: date-time, nullable: true}
        event: {type: object, additionalProperties: true, description: 'The type and fields of the event. The type EventsMissing stands for the offsets from and to, which have expired or cannot be read. It passes every filter'}
    Live:
      type: object
      required: [live]
      properties:
        live: {type: boolean}
    Readiness:
      type: object
      required: [ready]
      properties:
        ready: {type: boolean}
        why: {type: string}
        node: {type: string}
        journalLeader: {type: string, nullable: true}
        disarmed: {type: string, nullable: true, description: A human-readable end time and reason}
    Problem:
      type: object
      description: 'An RFC 9457 problem, with a suggested remedy'
      required: [type, title, status, detail, instance, hint]
      properties:
        type: {type: string, description: 'urn:belay:problem: followed by a stable code'}
        title: {type: string}
        status: {type: integer, format: int32}
        detail: {type: string}
        instance: {type: string}
        hint: {type: string, description: The suggested remedy}
        safeToRepeat: {type: boolean, description: 'For outcome-unknown: whether the request is safe to retry'}
        accounts: {type: boolean, description: 'For unauthorized: whether users log in with a username and password'}
        faults: {type: array, items: {$ref: '#/components/schemas/Fault'}, description: 'For invalid-spec and invalid-body: the validation errors'}
        asDescribed: {type: boolean, description: 'For name-taken: whether the existing VM matches the specification'}
        differences: {type: array, items: {$ref: '#/components/schemas/Difference'}, description: 'For name-taken: the fields that differ'}
        servers: {type: object, additionalProperties: true, description: 'For no-server-fits: why each server was rejected'}
        ready: {type: boolean, description: For not-ready. See Readiness for this and the remaining fields}
        why: {type: string}
        node: {type: string}
        journalLeader: {type: string, nullable: true}
        disarmed: {type: string, nullable: true}
    Difference:
      type: object
      required: [field, is, wished]
      properties:
        field: {type: string}
        is: {description: 'The current value, or null if unset'}
        wished: {description: 'The requested value, or null if unset'}
    Fault:
      type: object
      required: [field, why]
      properties:
        field: {type: string}
        why: {type: string}
