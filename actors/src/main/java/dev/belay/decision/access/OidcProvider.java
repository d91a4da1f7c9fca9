package dev.belay.decision.access;

import java.util.List;
import java.util.Optional;

/**
 * An OpenID Connect provider.
 *
 * @param clientSecret empty for a public client
 * @param scopes those to request besides openid and profile
 * @param groupsClaim the ID token's claim that lists the user's groups
 */
public record OidcProvider(
        String name,
        String issuer,
        Optional<String> caCertificate,
        String clientId,
        Optional<Secret> clientSecret,
        List<String> scopes,
        String groupsClaim,
        List<GroupRole> groups)
        implements LoginProvider {
    public OidcProvider {
        scopes = List.copyOf(scopes);
        groups = List.copyOf(groups);
    }
}
