/** Certificates, fingerprints and trust. */
@NullMarked
package dev.belay.tls;

import org.jspecify.annotations.NullMarked;
