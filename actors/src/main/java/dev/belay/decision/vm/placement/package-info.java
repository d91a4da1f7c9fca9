/**
 * Placement queries, such as which server can host a VM and which VMs should migrate. The queries
 * only read the cluster's state, and produce no events or actions.
 */
@NullMarked
package dev.belay.decision.vm.placement;

import org.jspecify.annotations.NullMarked;
