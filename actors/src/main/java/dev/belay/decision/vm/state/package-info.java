/** A VM's states, the events that change them, and queries about which servers may run the VM. */
@NullMarked
package dev.belay.decision.vm.state;

import org.jspecify.annotations.NullMarked;
