/**
 * The WireGuard tunnel that encrypts cluster traffic. Nodes keep their addresses, so the tunnel is
 * transparent to the code that sends traffic through it.
 */
@NullMarked
package dev.belay.tunnel;

import org.jspecify.annotations.NullMarked;
