/** Creates and loads TLS certificates, and determines which certificates clients trust. */
@NullMarked
package dev.belay.tls;

import org.jspecify.annotations.NullMarked;
