/**
 * Placement queries: which server can host a VM or its secondary, and which VMs should migrate.
 * They only read the cluster view and make no decisions.
 */
@NullMarked
package dev.belay.decision.vm.fit;

import org.jspecify.annotations.NullMarked;
