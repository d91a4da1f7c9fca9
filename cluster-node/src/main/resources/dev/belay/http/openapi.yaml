openapi: 3.0.3
info:
  title: Belay
  version: v1
  description: >-
    Keeps virtual machines running when the servers under them fail. Every node serves this, and any node answers for
    any VM. The page api.md of Belay's manual has examples. Times are ISO 8601 in UTC. Fields are
    always there; what does not exist is null. A query parameter that a path does not know is refused. Where a node
    has a token, who asks from another machine must send it; once there are accounts, everybody but root on the node must
    send that, a login or a program's token. Without any, a request that a web page of another site may
    have sent is refused (foreign-page): an order whose Origin is not its Host, or without HTTPS any request to a name
    that the node does not know. Each operation's x-role is the least that may call it: viewer, operator or admin, of
    which each may do all that those before it may; anybody, a stranger too.
servers:
  - url: /api/v1
security:
  - token: []
  - {}
tags:
  - name: VMs
  - name: servers
  - name: cluster
  - name: access
  - name: node
paths:
  /vms:
    get:
      tags: [VMs]
      operationId: listVms
      x-role: viewer
      summary: 'All VMs, by name, as this node knows them'
      responses:
        '200': {description: All VMs; the header Belay-Current is false when this is only what the node last knew, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/VM'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [VMs]
      operationId: createVm
      x-role: operator
      summary: 'Create a VM; of several all or none'
      parameters:
        - {name: start, in: query, description: 'false: do not start it', schema: {type: boolean, default: true}}
        - {name: disks, in: query, description: 'kept: go on with the mirrored disks of the last VM of that name; e7: of the one whose newest epoch that was', schema: {type: string, default: new}}
        - {name: of, in: query, description: 'go on with the mirrored disks of a deleted VM of this other name', schema: {$ref: '#/components/schemas/VmName'}}
        - {name: ifMissing, in: query, description: 'true: one that is there as described is left as it is, and is no problem', schema: {type: boolean, default: false}}
        - {name: dryRun, in: query, description: 'true: only check the specification and that a server can run it, as if the name were free', schema: {type: boolean, default: false}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specifications'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specifications'}}
      responses:
        '200': {description: 'With ifMissing: it was there already', content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '201': {description: 'Created; the header Location has its path. For a list, or several YAML documents, a list without that header', content: {application/json: {schema: {$ref: '#/components/schemas/CreatedVms'}}}}
        '204': {description: 'With dryRun: the check passed'}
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
      summary: 'Change the VM that the specification names; what its guest sees only while it is stopped'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specification'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specification'}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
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
      summary: 'One VM, as what decides for it says'
      responses:
        '200': {description: The VM; the header Belay-Current is false when this is only what the node last knew, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    put:
      tags: [VMs]
      operationId: changeVm
      x-role: operator
      summary: 'Change a VM to a new specification; what its guest sees only while it is stopped'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Specification'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Specification'}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    patch:
      tags: [VMs]
      operationId: adjustVm
      x-role: operator
      summary: 'Change single things of a VM; the others stay'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Adjustment'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Adjustment'}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      operationId: deleteVm
      x-role: operator
      summary: Delete a VM; its disks stay
      parameters:
        - {name: force, in: query, description: 'also while it runs: it is killed first', schema: {type: boolean, default: false}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/start:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: startVm
      x-role: operator
      summary: Start a VM
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      summary: Shut a VM down; it is killed when that takes longer than its shutdownSeconds
      parameters:
        - {name: kill, in: query, description: end it at once, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      summary: Change the level of a VM while it runs
      parameters:
        - {name: level, in: query, description: the level that it shall have, required: true, schema: {type: string, enum: [restart, component, system]}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Unprocessable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/reboot:
    parameters: [{$ref: '#/components/parameters/vm'}]
    post:
      tags: [VMs]
      operationId: rebootVm
      x-role: operator
      summary: Shut it down and start it again
      parameters:
        - {name: kill, in: query, description: 'true: power it off without asking the guest', schema: {type: boolean, default: false}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      summary: Let the second server of a VM in lockstep go on with it
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      summary: Let it go on on another server
      description: Its guest does not notice. The answer comes at once; it is there when movingTo is null again.
      parameters:
        - {name: to, in: query, description: the name of that server, required: true, schema: {type: string}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/cdroms/{drive}:
    parameters:
      - {$ref: '#/components/parameters/vm'}
      - {name: drive, in: path, required: true, description: the name of one of its CD drives, schema: {type: string}}
    put:
      tags: [VMs]
      operationId: insertMedium
      x-role: operator
      summary: 'Put a medium into it, also while the VM runs'
      description: >-
        In place of what is in there; the guest is not asked. Refused while the VM runs in lockstep. The specification
        has the medium from then on.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Medium'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Medium'}}
      responses:
        '202': {description: Stored by a majority; the VM's server puts it in, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      summary: 'Take the medium out of it, also while the VM runs'
      responses:
        '202': {description: Stored by a majority; the VM's server takes it out, content: {application/json: {schema: {$ref: '#/components/schemas/VM'}}}}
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
      summary: What its guest wrote last to its serial console
      description: >-
        From the server that runs it, else from the last that did; also after it stopped, until that server restarts.
        Without what a terminal would obey. Empty when no server has anything.
      parameters:
        - {name: lines, in: query, description: 'so many at most; 64 KiB in all', schema: {type: integer, format: int32, minimum: 1, maximum: 10000, default: 100}}
      responses:
        '200': {description: The lines; the header Belay-Server names the server, content: {text/plain: {schema: {type: string}}}}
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
      summary: Save its mirrored disks as they are now
      description: >-
        Running or stopped, at any level; from its second copy if it has one. The answer is a line of JSON for each step:
        'percent', and at last 'done' with 'server' and 'folder', or 'error'. Whoever closes the connection before breaks
        the backup off, and nothing is left of it. The folder has an image of each disk, vm.json, which creates such a VM,
        and backup.json with its origin and checksums.
      parameters:
        - {name: to, in: query, required: true, description: 'a folder that is there on the VM''s servers; the backup is a new folder in it', schema: {type: string}}
        - {name: keep, in: query, description: 'how many backups of this cluster, VM and series to keep; left out: all', schema: {type: integer, format: int32, minimum: 1, maximum: 10000}}
        - {name: series, in: query, description: 'keep counts each series separately; daily is reserved', schema: {type: string, default: manual, pattern: '^[a-z0-9-]{1,40}$'}}
        - {name: acceptMount, in: query, description: 'true: accept that the directory is on other storage than at the last backup', schema: {type: boolean, default: false}}
      responses:
        '200': {description: 'It has begun; this is one line', content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/BackupStep'}}}}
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
      summary: Let Belay save it each day
      description: >-
        The first backup begins at once, also after each change of the plan. One that fails, or is not whole 12 hours
        after its time, is a concern. The plan belongs to the name, and stays when the VM is deleted.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/DailyBackup'}}
          application/yaml: {schema: {$ref: '#/components/schemas/DailyBackup'}}
      responses:
        '200': {description: All plans, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupPlan'}}}}}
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
      summary: 'Make no more daily backups of it; those that there are stay'
      responses:
        '200': {description: All plans, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupPlan'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /backups:
    get:
      tags: [VMs]
      operationId: listBackupPlans
      x-role: viewer
      summary: 'Which VMs Belay saves each day, and how that went last'
      responses:
        '200': {description: All plans, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/BackupPlan'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /vms/{name}/console/stream:
    parameters: [{$ref: '#/components/parameters/vm'}]
    get:
      tags: [VMs]
      operationId: talkToConsole
      x-role: operator
      summary: Read and type at its serial console
      description: >-
        A WebSocket: its messages are what the guest writes from now on, and what you type. It ends when the guest does;
        after a failover connect again.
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
      summary: Ask its guest agent which addresses its network cards have now
      responses:
        '200': {description: 'What the guest says, for each card', content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/CardAddresses'}}}}}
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
      summary: 'See its screen, and use its keyboard and mouse'
      description: >-
        A WebSocket with binary messages in the protocol of VNC, as noVNC speaks it. After a failover connect again. At
        level system it shows what the second server does not know yet.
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
      summary: What its screen shows now
      responses:
        '200': {description: The picture, content: {image/png: {schema: {type: string, format: binary}}}}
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
      summary: 'What happened when a server failed, step by step; the last twenty, newest last'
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
      summary: 'Images of the cluster: what disks begin as, and media for CD drives'
      responses:
        '200': {description: All, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Image'}}}}}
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
      summary: Make an image of a file of the server that is asked
      description: >-
        Other formats become qcow2; media for CD drives stay as they are. The answer is a line of JSON for each step:
        'percent', and at last 'done', or 'error'. Whoever closes the connection before breaks it off, and nothing is left
        of it. The other servers then get the image by themselves.
      parameters:
        - {name: from, in: query, required: true, description: the absolute path of the file, schema: {type: string}}
      responses:
        '200': {description: 'It has begun; this is one line', content: {application/x-ndjson: {schema: {$ref: '#/components/schemas/ImageStep'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [VMs]
      operationId: removeImage
      x-role: operator
      summary: Remove it from all servers; refused while a VM names it
      responses:
        '200': {description: Stored by a majority; the servers delete their files in a minute, content: {application/json: {schema: {$ref: '#/components/schemas/RemovedImage'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /disks:
    get:
      tags: [VMs]
      operationId: listDisks
      x-role: viewer
      summary: 'The files of mirrored disks on all servers, also of deleted VMs'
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
      summary: Remove one such file for good, if no VM has it or may need it
      parameters:
        - {name: server, in: query, description: the server that has it, required: true, schema: {type: string}}
        - {name: path, in: query, description: as the list tells it, required: true, schema: {type: string}}
      responses:
        '200': {description: What was removed, content: {application/json: {schema: {$ref: '#/components/schemas/DiskFile'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /servers:
    get:
      tags: [servers]
      operationId: listServers
      x-role: viewer
      summary: 'All nodes, witnesses too, by name, as this node sees them'
      responses:
        '200': {description: All nodes; the header Belay-Current is false when this is only what the node last knew, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Node'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [servers]
      operationId: inviteServer
      x-role: admin
      summary: Let one more machine join
      responses:
        '201': {description: A token that works once, content: {application/json: {schema: {$ref: '#/components/schemas/Ticket'}}}}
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
      summary: One node
      responses:
        '200': {description: The node; the header Belay-Current is false when this is only what the node last knew, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [servers]
      operationId: removeServer
      x-role: admin
      summary: Take a node that runs no VMs out of the cluster for good
      responses:
        '200': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Removal'}}}}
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
      summary: 'What would happen if this node died now, by the decisions that would be taken; nothing is done'
      responses:
        '200': {description: The forecast; the header Belay-Current is false when it rests on what the node last knew, content: {application/json: {schema: {$ref: '#/components/schemas/Forecast'}}}}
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
      summary: 'How the last drill of a server went, or how far it is, if this node has begun one since its start'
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
      summary: 'Cut a server off from all other nodes for a minute, if no VM would stay down'
      description: >-
        Its VMs go on on other servers as after a real failure. It ends by itself, also if nobody watches. Ask the same
        node what came of it, which cannot be the server itself.
      parameters:
        - {name: switchOff, in: query, description: 'true: its fence agent may switch it off for real, and you switch it on again', schema: {type: boolean, default: false}}
      responses:
        '202': {description: It has begun, content: {application/json: {schema: {$ref: '#/components/schemas/Drill'}}}}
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
      summary: 'Let a node take another key for what it says to others; it does so within half a minute'
      responses:
        '200': {description: 'Stored by a majority', content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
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
      summary: Empty a server and give it no new VMs
      parameters:
        - {name: restartVms, in: query, description: VMs that cannot move while they run are shut down and started elsewhere, schema: {type: boolean, default: false}}
      responses:
        '202': {description: Stored by a majority; the cluster pursues it, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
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
      summary: End its maintenance
      responses:
        '202': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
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
      summary: End its quarantine
      responses:
        '202': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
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
      summary: 'Say, as a person, that a server is off'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Confirmation'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Confirmation'}}
      responses:
        '202': {description: Stored by a majority; it is fenced, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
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
      summary: Let a node that lost its copy of the journal begin a new one
      responses:
        '202': {description: The journal counts it again when it has caught up, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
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
      summary: 'The whole cluster in one short answer, as the page for people shows it'
      responses:
        '200': {description: As this node knows it; the header Belay-Current is false when this is only what it last knew, content: {application/json: {schema: {$ref: '#/components/schemas/Overview'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /concerns:
    get:
      tags: [cluster]
      operationId: listConcerns
      x-role: viewer
      summary: 'Whether everything is all right and, if not, what to do: one entry for a cause'
      responses:
        '200': {description: As this node knows it; the header Belay-Current is false when this is only what it last knew, content: {application/json: {schema: {$ref: '#/components/schemas/Status'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /changes:
    get:
      tags: [cluster]
      operationId: followChanges
      x-role: viewer
      summary: 'Server-sent events that say when to look again: four a second at most, and one every two seconds at least'
      responses:
        '200': {description: 'The data of each event is an object with changes, a number, and current; whenever it differs from the last one, something has changed', content: {text/event-stream: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '406': {$ref: '#/components/responses/NotAcceptable'}
        default: {$ref: '#/components/responses/Failure'}
  /drills:
    get:
      tags: [cluster]
      operationId: showDrills
      x-role: viewer
      summary: 'When Belay begins drills by itself, and how the last one of each server went'
      responses:
        '200': {description: The drills, content: {application/json: {schema: {$ref: '#/components/schemas/DrillPlan'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: planDrills
      x-role: admin
      summary: 'Let each server have a drill once a month, on a day of its own'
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
      summary: Begin no more drills
      responses:
        '200': {description: The drills, content: {application/json: {schema: {$ref: '#/components/schemas/DrillPlan'}}}}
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
      summary: Send a test to everybody whom this node would alert
      responses:
        '200': {description: 'What became of it, for each way', content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Delivery'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /session:
    get:
      tags: [access]
      operationId: showSession
      x-role: viewer
      summary: 'Who you are here, and what you may do'
      responses:
        '200': {description: Yourself, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: openSession
      x-role: anybody
      summary: 'Log in: with a name and a password, with an invitation and a new password, or without a body with the token in the header Authorization'
      requestBody:
        required: false
        content:
          application/json: {schema: {$ref: '#/components/schemas/Login'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Login'}}
      responses:
        '200': {description: 'The word that lets you in from now on is in Set-Cookie, unless nobody has to log in here. Programs may send it as a token', content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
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
      summary: End the login by which this request is let in
      responses:
        '200': {description: It is worth nothing any more, content: {application/json: {schema: {$ref: '#/components/schemas/Closed'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /users:
    get:
      tags: [access]
      operationId: listUsers
      x-role: admin
      summary: People with an account
      responses:
        '200': {description: All of them, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/User'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: addUser
      x-role: admin
      summary: Let a person in
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/NewUser'}}
          application/yaml: {schema: {$ref: '#/components/schemas/NewUser'}}
      responses:
        '201': {description: The word with which they choose a password, content: {application/json: {schema: {$ref: '#/components/schemas/Invitation'}}}}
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
    delete:
      tags: [access]
      operationId: removeUser
      x-role: admin
      summary: 'Take a person''s account away, and all their logins'
      responses:
        '200': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Removed'}}}}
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
      summary: 'Tokens of programs, without the words themselves'
      responses:
        '200': {description: All of them, content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/Token'}}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [access]
      operationId: issueToken
      x-role: admin
      summary: Let a program in for a while
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TokenWish'}}
          application/yaml: {schema: {$ref: '#/components/schemas/TokenWish'}}
      responses:
        '201': {description: The token; it is shown only here, content: {application/json: {schema: {$ref: '#/components/schemas/NewToken'}}}}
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
      summary: Take a token back
      responses:
        '200': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Removed'}}}}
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
      summary: Whether automatic moves are stopped
      responses:
        '200': {description: As this node knows it, content: {application/json: {schema: {$ref: '#/components/schemas/Disarming'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: disarm
      x-role: operator
      summary: Stop automatic moves for a while
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Disarm'}}
          application/yaml: {schema: {$ref: '#/components/schemas/Disarm'}}
      responses:
        '200': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Disarming'}}}}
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
      summary: Start automatic moves again
      responses:
        '200': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Disarming'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/version:
    get:
      tags: [cluster]
      operationId: showVersions
      x-role: viewer
      summary: 'Which versions the cluster and its nodes have, as this node sees them'
      responses:
        '200': {description: 'Nodes that are away understand nothing', content: {application/json: {schema: {$ref: '#/components/schemas/Versions'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
  /cluster/version/finish:
    post:
      tags: [cluster]
      operationId: finishUpdate
      x-role: admin
      summary: 'Give the cluster its next version now, if all nodes are up with it: no node can go back then'
      responses:
        '200': {description: Stored by a majority, content: {application/json: {schema: {$ref: '#/components/schemas/Versions'}}}}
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
      summary: 'Whether nodes speak encrypted to each other, and by which keys'
      responses:
        '200': {description: As this node knows it, content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        default: {$ref: '#/components/responses/Failure'}
    post:
      tags: [cluster]
      operationId: encrypt
      x-role: admin
      summary: 'Let nodes speak encrypted to each other from now on, one after the other'
      responses:
        '200': {description: 'Stored by a majority; the nodes follow within seconds', content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      tags: [cluster]
      operationId: endEncryption
      x-role: admin
      summary: Let nodes speak readably again
      parameters:
        - {name: lostKey, in: query, description: 'a node that is off and has lost its data folder: others would speak to it by a key that it does not have', schema: {type: string}}
      responses:
        '200': {description: 'Stored by a majority; the nodes follow within seconds', content: {application/json: {schema: {$ref: '#/components/schemas/Encryption'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /events:
    get:
      tags: [cluster]
      operationId: listEvents
      x-role: viewer
      summary: 'All that was ever decided, in one order that is the same on every node, in pages'
      parameters:
        - {name: from, in: query, description: the first offset wanted, schema: {type: integer, format: int64, minimum: 1, default: 1}}
        - {name: max, in: query, description: so many at most, schema: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 100}}
        - {name: name, in: query, description: only what happened to the VM or server of this name, schema: {type: string}}
        - {name: by, in: query, description: 'only the requests of this user or token: events of the type Asked', schema: {type: string}}
      responses:
        '200': {description: A page; go on with from=next, content: {application/json: {schema: {$ref: '#/components/schemas/Events'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /events/stream:
    get:
      tags: [cluster]
      operationId: streamEvents
      x-role: viewer
      summary: 'The same as server-sent events, for ever; id is the offset, data an event'
      parameters:
        - {name: from, in: query, description: 'the first offset wanted; left out: what happens next', schema: {type: integer, format: int64, minimum: 1}}
        - {name: name, in: query, description: only what happened to the VM or server of this name, schema: {type: string}}
        - {name: by, in: query, description: 'only the requests of this user or token: events of the type Asked', schema: {type: string}}
        - {name: Last-Event-ID, in: header, description: the last id that was read; wins over from, schema: {type: integer, format: int64}}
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
      summary: This process answers
      responses:
        '200': {description: It does, content: {application/json: {schema: {$ref: '#/components/schemas/Live'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Failure'}
  /health/ready:
    get:
      tags: [node]
      security: [{}]
      operationId: ready
      x-role: anybody
      summary: 'This node can do its work; to whom it does not know it answers with the field ready alone'
      responses:
        '200': {description: It can, content: {application/json: {schema: {$ref: '#/components/schemas/Readiness'}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Failure'}
  /metrics:
    get:
      tags: [node]
      operationId: metrics
      x-role: viewer
      summary: 'What this node measures, for Prometheus'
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
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: "a login, a token of belay token create, or what stands in the file that belay.http.token-file names on the node"}
  parameters:
    vm: {name: name, in: path, required: true, description: the VM's name, schema: {$ref: '#/components/schemas/VmName'}}
    account: {name: name, in: path, required: true, description: that of a user or token, schema: {type: string}}
    server: {name: name, in: path, required: true, description: the node's name, schema: {type: string}}
    image: {name: name, in: path, required: true, description: the image's name, schema: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,59}$'}}
  responses:
    BadRequest:
      description: 'The problem is one of invalid-parameter, malformed-body'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unauthorized:
      description: The problem is unauthorized
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NotFound:
      description: 'The problem is one of vm-not-found, server-not-found, disk-not-found, image-not-found, account-not-found'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NotAcceptable:
      description: The problem is not-acceptable
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Conflict:
      description: 'The problem is one of name-taken, too-many-vms, conflict'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NoWebSocket:
      description: 'The problem is upgrade-required: only a WebSocket works here'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    TooLarge:
      description: The problem is body-too-large
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    UnsupportedMediaType:
      description: The problem is unsupported-media-type
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unprocessable:
      description: 'The problem is one of invalid-spec, no-server-fits, unsupported, invalid-body'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unavailable:
      description: 'The problem is one of outcome-unknown, not-answering, not-ready'
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Failure:
      description: 'What may happen to any request: malformed-request, foreign-page, forbidden, slow-body, too-many-requests, internal'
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
      description: 'In MiB, or with a unit: 2G is 2048. Memory has 16 to 4194304 MiB, a disk at most 67108864'
      oneOf:
        - {type: integer, format: int32, minimum: 0}
        - {type: string, pattern: '^ *[0-9]+(\.[0-9]{1,2})? ?([KMGTkmgt][Ii]?[Bb]?)? *$'}
    Specification:
      type: object
      description: What a VM shall be. Words may be written in any case.
      required: [name, memoryMiB]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        memoryMiB: {$ref: '#/components/schemas/Size'}
        cpus: {type: integer, format: int32, minimum: 1, maximum: 64, description: 1 when left out}
        level: {type: string, description: restart (when left out) or system}
        latencyBudgetMillis: {type: integer, format: int32, minimum: 50, maximum: 10000, description: 'how long what it says may be held back at level system; left out: as its servers are configured'}
        onPowerOff: {type: string, description: 'what follows when its guest switches itself off: stop (when left out) or restart'}
        shutdownSeconds: {type: integer, format: int32, minimum: 1, maximum: 86400, description: 'how long a guest that is asked to switch itself off may take before it is killed; 600 when left out'}
        guestAgent: {type: boolean, description: 'whether the guest gets the device for qemu-guest-agent, by which Belay keeps its clock right, freezes its file systems for a backup, shuts it down and learns its addresses; false when left out'}
        screen: {type: boolean, description: 'whether the guest gets a graphics card, a keyboard and a mouse; true for a new VM when left out'}
        system: {type: string, description: 'linux (when left out) or windows, which wants another clock and another processor'}
        cdroms: {type: array, items: {$ref: '#/components/schemas/CdromWish'}}
        firmware: {type: string, description: 'what boots it: bios (when left out), uefi, or uefi-secure, which is UEFI with Secure Boot and not for level system'}
        cloudInit: {$ref: '#/components/schemas/CloudInitWish'}
        secureBoot2023: {type: boolean, description: 'true: each start adds Microsoft''s 2023 Secure Boot certificates if they are missing'}
        priority: {type: integer, format: int32, minimum: 0, maximum: 1000, description: '100 when left out; the higher comes first when there is not room for all, or many start'}
        placement: {$ref: '#/components/schemas/Placement'}
        kernel: {type: string, description: boot a Linux kernel directly; needs initrd. Without it the VM boots from its first disk}
        initrd: {type: string}
        commandLine: {type: string}
        disks: {type: array, items: {$ref: '#/components/schemas/DiskWish'}}
        nics: {type: array, items: {$ref: '#/components/schemas/NicWish'}}
    DiskWish:
      type: object
      required: [name, kind]
      properties:
        name: {type: string, description: unique in the VM}
        kind: {type: string, description: 'shared, ephemeral, local or mirrored'}
        path: {type: string, description: 'absolute, on the server'}
        image: {type: string, description: 'another word for path; or, for an ephemeral or mirrored disk, the name of an image of the cluster'}
        format: {type: string, description: 'raw or qcow2; left out: a server looks, and what it finds stays'}
        sizeMiB: {allOf: [{$ref: '#/components/schemas/Size'}], description: 'of an ephemeral or mirrored disk; beside an image: at least as large'}
        readOnly: {type: boolean, default: false, description: 'of a shared or local disk: several VMs may have it'}
        bus: {type: string, description: 'virtio (when left out), or sata for guests that do not know virtio; flash is only for the disk that Belay adds for Secure Boot'}
    Delivery:
      type: object
      required: [way, fault, said]
      properties:
        way: {type: string, enum: [command, webhook, mail, heartbeat], description: 'mail has an entry for each address'}
        fault: {type: string, description: 'why it did not arrive; empty: it did, as far as can be seen'}
        said: {type: string, description: 'what the mail server answered, after the address; else empty'}
    Image:
      type: object
      required: [name, medium, sizeMiB, bytes, sha256, servers, lacking, vms]
      properties:
        name: {type: string}
        medium: {type: boolean, description: whether it is for CD drives}
        sizeMiB: {type: integer, format: int32, description: as large is a disk that begins as it}
        bytes: {type: integer, format: int64, description: so much room it takes on each server}
        sha256: {type: string}
        servers: {type: array, items: {type: string}, description: those that answer and have it whole}
        lacking: {type: array, items: {$ref: '#/components/schemas/LackingServer'}}
        vms: {type: array, items: {type: string}, description: those that name it}
    LackingServer:
      type: object
      required: [server, why]
      properties:
        server: {type: string, description: 'one that answers, and has not all of it'}
        why: {type: string, description: for people}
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
    ImageStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32}
        warning: {type: string, description: 'what a VM needs to boot from it'}
        error: {type: string, description: 'why there is no image; nothing of it is left'}
        server: {type: string, description: the one that has it}
        name: {type: string}
    DailyBackup:
      type: object
      required: [to]
      properties:
        to: {type: string, description: 'a folder that is there on the VM''s servers; each backup is a new folder in it'}
        keep: {type: integer, format: int32, minimum: 1, maximum: 10000, description: 'how many scheduled backups to keep; left out: all'}
        at: {type: string, default: '03:00', description: the time of day}
        zone: {type: string, default: UTC, description: 'where it is that time, like Europe/Berlin'}
    BackupPlan:
      type: object
      description: 'to, keep, at and zone are those of DailyBackup'
      required: [vm, to, keep, at, zone, next, saved, failed]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        to: {type: string}
        keep: {type: integer, format: int32, nullable: true}
        at: {type: string}
        zone: {type: string}
        next: {type: string, format: date-time, description: 'when Belay tries next; in the past while that backup is made, or waits'}
        saved: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'the newest whole backup of this plan; null: there is none yet'}
        failed: {allOf: [{$ref: '#/components/schemas/BackupTry'}], description: 'the last try, if it failed'}
    BackupTry:
      type: object
      nullable: true
      required: [began, ended, folder, remark]
      properties:
        began: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        folder: {type: string, nullable: true, description: 'has the backup; null: it failed'}
        remark: {type: string, description: 'for people: why it failed; or which server made it, and what it lacks'}
    BackupStep:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        percent: {type: integer, format: int32, description: so much is saved}
        warning: {type: string, description: 'what the backup lacks, though it is whole'}
        error: {type: string, description: 'why there is no backup; nothing of it is left'}
        server: {type: string, description: the one that has the folder}
        folder: {type: string}
        mountPoint: {type: string, description: where the file system that holds the backup is mounted}
        fileSystem: {type: string, description: its type and source}
        removed: {type: array, items: {type: string}, description: names of the older backups that were removed}
    CloudInitWish:
      type: object
      description: 'What the program cloud-init does at the guest''s first start; 16 KiB at most'
      properties:
        hostname: {type: string, description: 'the VM''s name when left out'}
        sshKeys: {type: array, items: {type: string}, description: 'public keys that may log in'}
        userData: {type: string, description: 'in cloud-init''s own words, beginning with #cloud-config, or a script'}
        instance: {type: string, description: 'what cloud-init knows the guest by: it does all this once for each. The VM''s name when left out'}
        address: {type: string, description: 'a static address for the first NIC, like 192.0.2.7/24'}
        gateway: {type: string}
        dns: {type: array, items: {type: string}}
        networkConfig: {type: string, description: 'instead of address: cloud-init''s network configuration, version 1 or 2'}
        refreshNetwork: {type: boolean, description: 'configure the network at every boot; the default for new VMs'}
    Medium:
      type: object
      required: [image]
      properties:
        image: {type: string, description: 'an absolute path, the same on each server, or the name of an image of the cluster'}
    CdromWish:
      type: object
      required: [name]
      properties:
        name: {type: string, description: unique among the drives}
        image: {type: string, description: 'an absolute path, the same on each server, or the name of an image of the cluster; left out: the drive is empty'}
    NicWish:
      type: object
      required: [bridge]
      properties:
        bridge: {type: string, description: a bridge on the server}
        mac: {type: string, description: made from the VM's name when left out}
        address: {type: string, description: 'shown, not configured'}
        model: {type: string, description: 'virtio (when left out), e1000e, e1000 or rtl8139'}
    Adjustment:
      type: object
      description: What is left out stays as it is.
      properties:
        cpus: {type: integer, format: int32, minimum: 1, maximum: 64}
        memoryMiB: {$ref: '#/components/schemas/Size'}
        priority: {type: integer, format: int32, minimum: 0, maximum: 1000, description: also while it runs}
        secureBoot2023: {type: boolean, description: 'true: each start adds Microsoft''s 2023 Secure Boot certificates if they are missing'}
        disks:
          type: array
          description: new sizes of disks, which never get smaller
          items:
            type: object
            required: [name, sizeMiB]
            properties:
              name: {type: string}
              sizeMiB: {$ref: '#/components/schemas/Size'}
    Confirmation:
      type: object
      required: [confirm]
      properties:
        confirm: {type: string, description: the server's name}
    Ticket:
      type: object
      required: [token, address, end]
      properties:
        token: {type: string, description: 'for belay join, once'}
        address: {type: string, description: where to join}
        end: {type: string, format: date-time, description: the token is worth nothing from then on}
    Removal:
      type: object
      required: [name, nodes]
      properties:
        name: {type: string}
        nodes: {type: array, items: {type: string}, description: those that are left}
    Disarm:
      type: object
      required: [forSeconds, reason]
      properties:
        forSeconds: {type: integer, format: int32, minimum: 1, maximum: 86400}
        reason: {type: string, description: for your colleagues}
        by: {type: string}
    VM:
      type: object
      required: [name, level, desired, state, protection, primary, secondary, movingTo, progress, turn, lockstep, epoch, explanation, trouble, current, address, failovers, failures, deleting, cpus, memoryMiB, priority, latencyBudgetMillis, onPowerOff, shutdownSeconds, guestAgent, screen, system, cdroms, firmware, cloudInit, placement, kernel, initrd, commandLine, disks, nics, warnings]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        level: {type: string, enum: [RESTART, COMPONENT, SYSTEM, null], nullable: true}
        desired: {type: string, enum: [RUNNING, STOPPED, null], nullable: true, description: what you asked for}
        state: {type: string, description: 'Stopped, Waiting, Starting, Running, Raising, Lockstep, GoingSolo, Stopping, FailingOver or BackingOff; Absent after a deletion'}
        protection: {type: string, enum: [SYNCING, UNPROTECTED, PROTECTED, DEGRADED], description: whether the next failure is covered}
        primary: {type: string, nullable: true, description: the server that runs it}
        secondary: {type: string, nullable: true, description: 'the server that runs it in lockstep or has a copy of its disks, or is being prepared for that'}
        movingTo: {type: string, nullable: true, description: 'the server on which it is to go on, as somebody asked; null when it is not moved'}
        progress: {allOf: [{$ref: '#/components/schemas/Progress'}], description: while Raising}
        turn: {type: integer, format: int32, nullable: true, description: "while Starting, if it waits for its turn: its place in its server's queue, from 1"}
        lockstep: {allOf: [{$ref: '#/components/schemas/Lockstep'}], description: 'while Lockstep, of one VM only: what it costs'}
        epoch: {type: integer, format: int64, description: grows by one whenever the right to run the VM moves}
        explanation: {type: string, description: 'where it stands, why, and what you can do; for a single VM also that its guest agent does not set its clock'}
        trouble: {type: string, nullable: true, description: 'what is wrong with it or its guest, also while it runs, or why it ended; null: nothing'}
        current: {type: boolean, nullable: true, description: 'of one VM: whether what decides for it said so. In a list false if its server does not answer, else null'}
        address: {type: string, nullable: true}
        failovers: {type: integer, format: int32, description: 'how many it went through in its life, without planned moves'}
        failures: {type: integer, format: int32, description: 'to run, in a row'}
        deleting: {type: boolean}
        cpus: {type: integer, format: int32, nullable: true}
        memoryMiB: {type: integer, format: int32, nullable: true}
        priority: {type: integer, format: int32, nullable: true}
        latencyBudgetMillis: {type: integer, format: int32, nullable: true}
        onPowerOff: {type: string, enum: [STOP, RESTART, null], nullable: true}
        shutdownSeconds: {type: integer, format: int32, nullable: true}
        guestAgent: {type: boolean, nullable: true}
        screen: {type: boolean, nullable: true, description: 'null: it is older than screens are, and has none'}
        system: {type: string, enum: [LINUX, WINDOWS, null], nullable: true}
        cdroms: {type: array, items: {$ref: '#/components/schemas/Cdrom'}}
        firmware: {type: string, enum: [BIOS, UEFI, UEFI_SECURE, null], nullable: true}
        cloudInit: {allOf: [{$ref: '#/components/schemas/CloudInit'}]}
        secureBoot2023: {type: boolean, description: 'true: each start adds Microsoft''s 2023 Secure Boot certificates if they are missing'}
        placement: {allOf: [{$ref: '#/components/schemas/Placement'}]}
        kernel: {type: string, nullable: true}
        initrd: {type: string, nullable: true}
        commandLine: {type: string, nullable: true}
        disks: {type: array, items: {$ref: '#/components/schemas/Disk'}}
        nics: {type: array, items: {$ref: '#/components/schemas/Nic'}}
        warnings: {type: array, items: {type: string}, description: 'in the answer to its creation: what will harm it, on servers that it may run on or because another VM has its address, and the remedy; otherwise empty'}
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
    Progress:
      type: object
      nullable: true
      required: [stage, percent, secondsLeft]
      properties:
        stage: {type: string, enum: [DISKS, MEMORY, LOCKSTEP, MIRROR, MIGRATION]}
        percent: {type: integer, format: int32, minimum: 0, maximum: 100}
        secondsLeft: {type: integer, format: int64, nullable: true, description: 'until it is over, at the pace so far; null: not known'}
    Placement:
      type: object
      nullable: true
      description: Names of servers
      required: [only, prefer, avoid]
      properties:
        only: {type: array, items: {type: string}, description: 'run on these only; empty: on any'}
        prefer: {type: array, items: {type: string}}
        avoid: {type: array, items: {type: string}}
    Disk:
      type: object
      required: [name, kind, path, format, sizeMiB, readOnly, bus]
      properties:
        name: {type: string}
        kind: {type: string, enum: [SHARED, EPHEMERAL, LOCAL, MIRRORED]}
        path: {type: string, nullable: true}
        format: {type: string, enum: [raw, qcow2]}
        sizeMiB: {type: integer, format: int32, description: '0: as large as its file or image'}
        readOnly: {type: boolean, description: the guest cannot write it}
        bus: {type: string, enum: [VIRTIO, SATA, FLASH], description: 'FLASH: the disk uefi-variables, which Belay adds for Secure Boot'}
    Cdrom:
      type: object
      required: [name, image]
      properties:
        name: {type: string}
        image: {type: string, nullable: true, description: 'null: the drive is empty'}
    DiskFiles:
      type: object
      required: [disks, silent]
      properties:
        disks: {type: array, items: {$ref: '#/components/schemas/DiskFile'}}
        silent: {type: array, items: {type: string}, description: 'servers that did not answer: what they have is not in the list'}
    DiskFile:
      type: object
      description: One server's file of a mirrored disk
      required: [server, vm, disk, path, sizeMiB, usedMiB, written, whole, newest, free, explanation]
      properties:
        server: {type: string}
        vm: {$ref: '#/components/schemas/VmName'}
        disk: {type: string}
        path: {type: string}
        sizeMiB: {type: integer, format: int32}
        usedMiB: {type: integer, format: int32, description: what it takes of the server's disk}
        written: {type: string, format: date-time}
        whole: {type: boolean, description: 'false: half a copy, or its newest bytes lie beside it'}
        newest: {type: boolean, nullable: true, description: 'whether no other server has newer bytes of it; null: not known'}
        free: {type: boolean, description: no VM has it or may need it}
        explanation: {type: string}
    Nic:
      type: object
      required: [bridge, mac, address, model]
      properties:
        bridge: {type: string}
        mac: {type: string}
        address: {type: string, nullable: true}
        model: {type: string, enum: [VIRTIO, E1000E, E1000, RTL8139]}
    Lockstep:
      type: object
      nullable: true
      description: 'What lockstep costs: totals, and the last five seconds'
      required: [vm, checkpoints, diverged, pausedMillis, sentBytes, perSecond, pauseMillis, longestPauseMillis, bytesPerCheckpoint, delayMillis, budgetMillis]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        checkpoints: {type: integer, format: int64}
        diverged: {type: integer, format: int64, description: those of them that came before their time}
        pausedMillis: {type: integer, format: int64}
        sentBytes: {type: integer, format: int64, nullable: true}
        perSecond: {type: number}
        pauseMillis: {type: integer, format: int64, description: median}
        longestPauseMillis: {type: integer, format: int64}
        bytesPerCheckpoint: {type: integer, format: int64, nullable: true}
        delayMillis: {type: integer, format: int64}
        budgetMillis: {type: integer, format: int64}
    Failover:
      type: object
      required: [number, cause, from, to, startedAt, endedAt, totalMs, steps, planned]
      properties:
        number: {type: integer, format: int32, description: 'counts its failovers from 1; 0 of a planned move'}
        cause: {type: string}
        from: {type: string}
        to: {type: string, nullable: true}
        startedAt: {type: string, format: date-time, description: the first sign of the failure}
        endedAt: {type: string, format: date-time, nullable: true, description: null while it goes on}
        totalMs: {type: integer, format: int64, nullable: true}
        steps: {type: array, items: {$ref: '#/components/schemas/Step'}}
        planned: {type: boolean, description: 'nothing failed: it was switched over or left a server, and this counts for no failover'}
    Step:
      type: object
      required: [at, afterMs, where, what, tookMs]
      properties:
        at: {type: string, format: date-time, description: the wall clock of the node in where}
        afterMs: {type: integer, format: int64, description: since the first sign}
        where: {type: string}
        what: {type: string}
        tookMs: {type: integer, format: int64, nullable: true, description: null when it has no duration}
    Node:
      type: object
      required: [name, role, state, reachable, address, api, voter, incarnation, memoryMiB, reservedMiB, freeMiB, qemu, machine, lockstep, vms, secondaries, maintenance, explanation, clockAheadSeconds, health, components, openToAll, cutOffFrom, needed]
      properties:
        name: {type: string}
        role: {type: string, enum: [server, witness]}
        state: {type: string, enum: [up, unreachable, fencing, fenced, maintenance, quarantined, frozen, out-of-reach, absent]}
        reachable: {type: boolean}
        address: {type: string}
        api: {type: string}
        voter: {type: boolean, description: whether it has a vote in the journal}
        incarnation: {type: integer, format: int64, nullable: true}
        memoryMiB: {type: integer, format: int32, nullable: true}
        reservedMiB: {type: integer, format: int32, nullable: true}
        freeMiB: {type: integer, format: int32, nullable: true}
        qemu: {type: string, nullable: true, description: the version of its QEMU}
        machine: {type: string, nullable: true, description: the machine type that a VM gets which starts there}
        lockstep: {type: boolean, nullable: true, description: whether VMs may run in lockstep there}
        vms: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: those that it runs}
        secondaries: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: 'those whose second copy it has, or is getting'}
        maintenance: {allOf: [{$ref: '#/components/schemas/Maintenance'}]}
        explanation: {type: string}
        clockAheadSeconds: {type: integer, format: int64, nullable: true, description: 'how far its clock is ahead of that of the node that answers, negative when it is behind; null when they differ by less than 2 s, or it does not answer'}
        health: {type: string, nullable: true, enum: [DEGRADED, FAILED, null], description: 'of its sickest part; null when none is known to be sick'}
        components: {type: array, items: {$ref: '#/components/schemas/Component'}, description: 'how its parts are, as far as it has told'}
        openToAll: {type: boolean, nullable: true, description: 'whether its API answers anybody who reaches it from another machine, without a token; null while it is not told'}
        cutOffFrom: {type: array, items: {type: string}, description: 'nodes that it does not hear, or that do not hear it, though others hear both'}
        needed: {type: boolean, description: 'whether all VMs stand still without it, as too few other voting nodes answer'}
    Component:
      type: object
      description: A part of a server that may fail by itself
      required: [kind, name, health, why]
      properties:
        kind: {type: string, enum: [DISK, UPLINK, MEMORY, TEMPERATURE, DRIVE, PRESSURE]}
        name: {type: string, description: 'tells it from others of its kind: the bridge of an uplink, say'}
        health: {type: string, enum: [HEALTHY, UNKNOWN, DEGRADED, FAILED]}
        why: {type: string, description: 'what speaks against it; a healthy one may soon have no room left'}
    Maintenance:
      type: object
      nullable: true
      required: [since, restartVms, empty, remaining, unprotected]
      properties:
        since: {type: string, format: date-time}
        restartVms: {type: boolean}
        empty: {type: boolean}
        remaining: {type: array, items: {$ref: '#/components/schemas/Departure'}, description: 'what is still there, and what ended there and runs nowhere yet'}
        unprotected: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: VMs that are on one server only because this one takes no second copy}
    Departure:
      type: object
      required: [vm, moves, why]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        moves: {type: boolean, description: whether it goes by itself}
        why: {type: string}
    Overview:
      type: object
      required: [node, status, nodes, vms, lately]
      properties:
        node: {type: string, description: the one that answers}
        status: {$ref: '#/components/schemas/Status'}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeLine'}}
        vms: {type: array, items: {$ref: '#/components/schemas/VmLine'}}
        lately: {type: array, items: {$ref: '#/components/schemas/Passage'}, description: 'the last failovers and planned moves of all VMs, the newest first'}
    NodeLine:
      type: object
      required: [name, role, state, api, memoryMiB, freeMiB, vms, ifItDies]
      properties:
        name: {type: string}
        role: {type: string, enum: [server, witness]}
        state: {type: string, description: as in Node}
        api: {type: string}
        memoryMiB: {type: integer, format: int32, nullable: true}
        freeMiB: {type: integer, format: int32, nullable: true}
        vms: {type: integer, format: int32, description: how many run there}
        ifItDies: {type: string, nullable: true, description: 'what would follow, in a few words; null for a witness, for a server that does not answer, and in a cluster of more than eight servers'}
    VmLine:
      type: object
      required: [name, level, condition, primary, secondary, lockstep, percent]
      properties:
        name: {$ref: '#/components/schemas/VmName'}
        level: {type: string, enum: [RESTART, COMPONENT, SYSTEM]}
        condition: {type: string, enum: ['OFF', STOPPING, REBOOTING, DOWN, PERHAPS_DOWN, STARTING, UNPROTECTED, SYNCING, PROTECTED]}
        primary: {type: string, nullable: true, description: 'where it runs, or may run'}
        secondary: {type: string, nullable: true}
        lockstep: {type: boolean, description: whether it runs on both}
        percent: {type: integer, format: int32, nullable: true, description: how much of its copy the second server has; null when it is not getting one}
    Passage:
      type: object
      description: One VM's way from one server to another, or back to the same
      required: [vm, startedAt, from, to, totalMs, planned, cause]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        startedAt: {type: string, format: date-time}
        from: {type: string}
        to: {type: string, nullable: true}
        totalMs: {type: integer, format: int64, nullable: true, description: null while it goes on}
        planned: {type: boolean}
        cause: {type: string}
    Status:
      type: object
      required: [health, sentence, scope, act, concerns]
      properties:
        health: {type: string, enum: [HEALTHY, UNKNOWN, DEGRADED, FAILED], description: 'FAILED: a VM is down. UNKNOWN: the node that answers may be cut off'}
        sentence: {type: string}
        scope: {type: string, description: what was looked at}
        act: {type: boolean, description: whether somebody has to do something}
        concerns: {type: array, items: {$ref: '#/components/schemas/Concern'}, description: the most urgent first}
    Concern:
      type: object
      description: A cause, and not each of its symptoms
      required: [id, kind, urgency, since, title, why, todo, down, unprotected]
      properties:
        id: {type: string, description: the same for as long as it lasts}
        kind: {type: string, enum: [VOTES, DISARMED, SERVER, WITNESS, COMPONENT, NETWORK, CLOCK, FENCE_AGENT, ACCESS, DRILL, BACKUP, VM, ALERTS]}
        urgency: {type: string, enum: [NOW, SOON, NONE], description: 'NOW: VMs are down until somebody does something. SOON: before the next failure. NONE: it mends itself, or somebody wants it so'}
        since: {type: string, format: date-time, nullable: true, description: null when that is not known}
        title: {type: string}
        why: {type: string}
        todo: {type: string, description: 'empty: nothing'}
        down: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: 'VMs that should run and, for all that is known, do not'}
        unprotected: {type: array, items: {$ref: '#/components/schemas/VmName'}, description: 'VMs that run, and whose next failure is not covered'}
    Forecast:
      type: object
      required: [server, sentence, inShort, why, fates]
      properties:
        server: {type: string}
        sentence: {type: string}
        inShort: {type: string}
        why: {type: string}
        fates: {type: array, items: {$ref: '#/components/schemas/Fate'}, description: of the VMs that it would touch}
    Fate:
      type: object
      required: [vm, outcome, server, copyOn, afterMs, explanation]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        outcome: {type: string, enum: [STAYS_DOWN, STANDS_STILL, BOOTS, TAKEN_OVER, RUNS_ON], description: 'TAKEN_OVER: another server goes on with the same memory. RUNS_ON: it only loses its second copy'}
        server: {type: string, nullable: true, description: the one that would run it}
        copyOn: {type: string, nullable: true, description: the server that would be asked first to keep its next copy}
        afterMs: {type: integer, format: int64, nullable: true, description: the longest that such a failover took in this cluster so far}
        explanation: {type: string}
    Drill:
      type: object
      description: All but server, sentence and vms are null where there was none
      required: [server, stage, startedAt, asForecast, sentence, secondsLeft, vms]
      properties:
        server: {type: string}
        stage: {type: string, enum: [CUT, RETURNING, BACK, AWAY, null], nullable: true, description: 'BACK: it is over, and the server is there again. AWAY: it is over, and somebody has to look after the server'}
        startedAt: {type: string, format: date-time, nullable: true}
        asForecast: {type: boolean, nullable: true, description: null until it is over}
        sentence: {type: string, description: 'how far it is, or how it went'}
        secondsLeft: {type: integer, format: int64, nullable: true, description: 'until the server is connected again; null unless it is cut off'}
        vms: {type: array, items: {$ref: '#/components/schemas/Trial'}, description: those that the forecast names}
    DrillTime:
      type: object
      required: [at]
      properties:
        at: {type: string, description: 'the time of day, like 03:00; a drill may begin up to an hour later'}
        zone: {type: string, default: UTC, description: 'where it is that time, like Europe/Berlin'}
        switchOff: {type: boolean, default: false, description: 'true: fence agents may switch servers off for real, and you switch them on again'}
    DrillPlan:
      type: object
      description: 'at, zone and switchOff are those of DrillTime, and null while Belay begins no drills'
      required: [at, zone, switchOff, last]
      properties:
        at: {type: string, nullable: true}
        zone: {type: string, nullable: true}
        switchOff: {type: boolean, nullable: true}
        last: {type: array, items: {$ref: '#/components/schemas/PastDrill'}, description: 'the last drill of each server, also if a person began it'}
    PastDrill:
      type: object
      required: [server, at, course, result]
      properties:
        server: {type: string}
        at: {type: string, format: date-time}
        course: {type: string, enum: [UNKNOWN, AS_FORECAST, OTHERWISE, REFUSED], description: 'UNKNOWN: it goes on, or the node that watched it has died'}
        result: {type: string, description: for people}
    Trial:
      type: object
      required: [vm, forecast, measured]
      properties:
        vm: {$ref: '#/components/schemas/VmName'}
        forecast: {$ref: '#/components/schemas/Fate'}
        measured: {allOf: [{$ref: '#/components/schemas/Measured'}], description: 'null: nothing is decided yet, or nobody wants the VM to run any more'}
    Measured:
      type: object
      nullable: true
      required: [outcome, server, afterMs]
      properties:
        outcome: {type: string, enum: [STAYS_DOWN, STANDS_STILL, BOOTS, TAKEN_OVER, RUNS_ON], description: as in Fate}
        server: {type: string, nullable: true, description: the one that runs it}
        afterMs: {type: integer, format: int64, nullable: true, description: 'from the first sign of the failure to the VM running again; null: it ran on'}
    Session:
      type: object
      required: [open, name, role, vms, end, loginAt, certificate]
      properties:
        open: {type: boolean}
        name: {type: string, description: 'yours; somebody: nobody has to log in here'}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        end: {type: string, format: date-time, nullable: true, description: 'log in again then; null: it does not end by itself'}
        loginAt: {type: string, nullable: true, description: 'where people on other machines log in; null: at the address that the configuration names'}
        certificate: {type: string, nullable: true, description: 'the fingerprint of the certificate that the node has made itself, and shows there'}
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
        invitation: {type: string, maxLength: 500, description: 'for the first login, instead of a name: the word that belay user add printed, or its whole line'}
        password: {type: string, description: 'for the first time: a new one, of 8 characters at least'}
        from: {type: string, description: 'your machine, for the list of your logins'}
    Role: {type: string, enum: [VIEWER, OPERATOR, ADMIN]}
    Vms: {type: array, items: {type: string}, description: 'for these VMs only; * stands for any letters. Empty: for all, and for the cluster'}
    User:
      type: object
      required: [name, role, vms, invitedUntil, logins]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        invitedUntil: {type: string, format: date-time, nullable: true, description: 'until when they may choose a password; null: they have one'}
        logins: {type: array, items: {$ref: '#/components/schemas/LoginEntry'}}
    LoginEntry:
      type: object
      required: [from, end]
      properties:
        from: {type: string, description: which machine or browser}
        end: {type: string, format: date-time}
    NewUser:
      type: object
      required: [name, role]
      properties:
        name: {type: string, pattern: '^[a-z][a-z0-9.-]{0,39}$'}
        role: {type: string, description: 'viewer, operator or admin'}
        vms: {$ref: '#/components/schemas/Vms'}
    Invitation:
      type: object
      required: [name, role, vms, word, api, end]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        word: {type: string, description: 'for belay login, once; after a dot it has the fingerprint of the node''s own certificate'}
        api: {type: string, description: where to log in}
        end: {type: string, format: date-time, description: the word is worth nothing from then on}
    Token:
      type: object
      required: [name, role, vms, end, expired]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        vms: {$ref: '#/components/schemas/Vms'}
        end: {type: string, format: date-time}
        expired: {type: boolean}
    TokenWish:
      type: object
      required: [name, role, forSeconds]
      properties:
        name: {type: string, pattern: '^[a-z][a-z0-9.-]{0,39}$'}
        role: {type: string, description: 'viewer, operator or admin'}
        vms: {$ref: '#/components/schemas/Vms'}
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
    Disarming:
      type: object
      description: All but the first are null while Belay moves VMs by itself
      required: [disarmed, since, until, by, reason, leftSeconds]
      properties:
        disarmed: {type: boolean}
        since: {type: string, format: date-time, nullable: true}
        until: {type: string, format: date-time, nullable: true, description: by the clock of the node that answers}
        by: {type: string, nullable: true}
        reason: {type: string, nullable: true}
        leftSeconds: {type: integer, format: int64, nullable: true}
    Versions:
      type: object
      required: [version, next, since, due, nodes]
      properties:
        version: {type: integer, format: int32, description: 'what all nodes understand, and so store and send'}
        next: {type: integer, format: int32, nullable: true, description: 'the one that it gets next; null: this node knows none'}
        since: {type: string, format: date-time, nullable: true, description: 'when the last node came up that understands the next one; null: not all do, or are up'}
        due: {type: string, format: date-time, nullable: true, description: when the cluster gets the next one by itself}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeVersions'}}
        clusterId: {type: string, nullable: true, description: 'the ID in this cluster''s backups; null before its first VM'}
    NodeVersions:
      type: object
      required: [name, release, speaks]
      properties:
        name: {type: string}
        release: {type: string, nullable: true, description: 'null: it is away, or of one of the first two releases'}
        speaks: {type: array, items: {type: integer, format: int32}, description: 'the cluster versions that it understands; none: it is away'}
    Encryption:
      type: object
      required: [wanted, closed, nodes]
      properties:
        wanted: {type: boolean, description: whether nodes shall speak encrypted}
        closed: {type: boolean, description: 'whether all do, so that nobody is heard who does not'}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeSpeech'}}
    NodeSpeech:
      type: object
      required: [name, reachable, key, encrypted, closed]
      properties:
        name: {type: string}
        reachable: {type: boolean}
        key: {type: string, nullable: true, description: 'its public half; null: it has told none'}
        encrypted: {type: boolean, description: whether it says all that it says to other nodes encrypted}
        closed: {type: boolean, description: whether it hears nobody who speaks readably}
    Events:
      type: object
      required: [events, next]
      properties:
        events: {type: array, items: {$ref: '#/components/schemas/Event'}}
        next: {type: integer, format: int64, description: the offset to go on with}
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
        event: {type: object, additionalProperties: true, description: 'its fields, and type'}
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
        disarmed: {type: string, nullable: true, description: 'until when and why, in words'}
    Problem:
      type: object
      description: 'RFC 9457, and what to do about it'
      required: [type, title, status, detail, instance, hint]
      properties:
        type: {type: string, description: 'urn:belay:problem: and a word that is never renamed'}
        title: {type: string}
        status: {type: integer, format: int32}
        detail: {type: string}
        instance: {type: string}
        hint: {type: string, description: what to do}
        safeToRepeat: {type: boolean, description: of outcome-unknown}
        accounts: {type: boolean, description: 'of unauthorized: people log in with a name and a password'}
        faults: {type: array, items: {$ref: '#/components/schemas/Fault'}, description: of invalid-spec and invalid-body}
        asDescribed: {type: boolean, description: 'of name-taken: the VM of this name is what the specification says'}
        differences: {type: array, items: {$ref: '#/components/schemas/Difference'}, description: 'of name-taken: otherwise in what not'}
        servers: {type: object, additionalProperties: true, description: 'of no-server-fits: each server''s reasons'}
        ready: {type: boolean, description: of not-ready; like the rest it is in Readiness}
        why: {type: string}
        node: {type: string}
        journalLeader: {type: string, nullable: true}
        disarmed: {type: string, nullable: true}
    Difference:
      type: object
      required: [field, is, wished]
      properties:
        field: {type: string}
        is: {description: 'what the VM has; null: nothing'}
        wished: {description: 'what the specification says; null: nothing'}
    Fault:
      type: object
      required: [field, why]
      properties:
        field: {type: string}
        why: {type: string}
