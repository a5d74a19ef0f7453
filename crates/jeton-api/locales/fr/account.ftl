### French: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = Vos appareils VPN
welcome-lead = Connectez-vous pour configurer le VPN sur cet appareil ou gérer vos autres appareils.
welcome-button = Se connecter avec le compte d’entreprise
session-ended = Votre session est terminée. Reconnectez-vous pour continuer.
not-revoked = L’appareil n’a PAS été révoqué et peut encore se connecter.
signed-out = Votre session est fermée ici. Sur un ordinateur partagé, déconnectez-vous aussi de votre compte d’entreprise.
not-signed-out = Votre session n’est PAS fermée. Affichez vos appareils et déconnectez-vous sur cette page-là.
paste-instead = Ou collez un lien que vous avez reçu
sign-in-at = Connectez-vous sur { $address } dans un navigateur pour obtenir votre profil VPN. Ce serveur n’accepte aucun mot de passe.

## The list of devices.

signed-in-as = Session ouverte en tant que { $user }
sign-out = Se déconnecter
no-devices = Vous n’avez pas encore d’appareil.
device-unnamed = Appareil sans nom
device-valid-until = Valable jusqu’au { $date }
device-expired = Expiré le { $date }
device-needs-profile = Cet appareil a besoin d’un nouveau profil. Ouvrez-y cette page et choisissez « Remplacer ».
device-needs-room = Cet appareil a besoin d’un nouveau profil. Révoquez d’abord un autre appareil, ou adressez-vous à votre administrateur.
device-due = Ce profil expire { $relative }.
device-never-connected = Cet appareil ne s’est jamais connecté. Si son profil n’est pas arrivé, choisissez « Remplacer ».
device-from-administrator = Seul votre administrateur peut révoquer cet appareil.
device-name = Nom de l’appareil
device-name-example = Par exemple : portable du bureau
device-rename = Renommer
device-save = Enregistrer le nom
device-renamed = L’appareil a été renommé.
device-replace = Remplacer
device-replace-text = Vous obtenez un nouveau profil, pour le même appareil ou pour un autre.
device-replace-revokes = L’ancien profil est révoqué dès que vous importez ou téléchargez le nouveau.
device-replace-button = Obtenir le nouveau profil
device-revoke = Révoquer
device-revoke-text = Révoquez un appareil perdu ou qui ne sert plus. Cette action est irréversible.
device-revoke-button = Révoquer cet appareil
device-revoked = L’appareil est révoqué. En cas de perte ou de vol, prévenez aussi votre administrateur.
device-unchecked = La révocation est enregistrée, mais ce serveur n’a pas pu vérifier que l’appareil est bloqué. S’il a été perdu ou volé, prévenez votre administrateur.
device-still-connects = L’appareil peut ENCORE se connecter. La révocation est enregistrée, mais pas effective. Prévenez votre administrateur dès maintenant.
device-older-profile = Ce profil plus ancien peut encore se connecter. Il se trouve peut-être sur le même appareil ou sur un autre. S’il est perdu lui aussi, révoquez-le ci-dessous ou prévenez votre administrateur.
device-older-certificate = Ce profil plus ancien peut encore se connecter. Il se trouve peut-être sur le même appareil ou sur un autre. S’il est perdu lui aussi, prévenez votre administrateur, qui peut le révoquer.
device-old-profile = Ancien profil
device-replaced = Ce profil a été remplacé par { $device }. Il fonctionne encore jusqu’à son expiration ou sa révocation.
device-old-revoked = L’ancien profil est révoqué.
device-successor-works = Le nouveau profil { $device } continue de fonctionner. Si l’appareil est perdu, révoquez aussi ce profil.
device-link-works = Vous avez encore un lien valide. En cas de perte ou de vol de l’appareil, quelqu’un pourrait trouver ce lien dans vos e-mails. Demandez alors à votre administrateur de le révoquer.
add-title = Ajouter un appareil
add-count = Appareils utilisés : { $used } sur { $limit }.
over-limit = Appareils utilisés : { $used }. La limite est de { $limit }. Vous ne pouvez donc pas ajouter d’appareil, mais vous pouvez en remplacer un.
add-button = Ajouter cet appareil
limit-title = Vous avez atteint votre limite d’appareils
limit-text = Pour configurer un autre appareil, remplacez ou révoquez l’un des vôtres.
limit-replaced-text = Pour libérer une place, révoquez l’ancien profil { $device }, qui a été remplacé.
limit-link-text = Remplacez ou révoquez d’abord l’un de vos appareils.
replaces-device = Ce lien remplace l’appareil { $device }.
account-used-text = Le profil a été téléchargé. S’il n’est pas arrivé, affichez vos appareils et choisissez « Remplacer ». Si vous ne l’avez pas téléchargé, révoquez-y l’appareil.
account-new-link = Vous pouvez obtenir un nouveau lien sur la page de vos appareils.
my-devices = Afficher mes appareils

## Refusals: a title, and its text.

sign-in-unavailable = La connexion est impossible pour le moment
sign-in-unavailable-text = Réessayez dans un instant. Si cela persiste, prévenez votre administrateur.
sign-in-failed = La connexion a échoué
sign-in-lost-text = La connexion a pris trop de temps, a commencé dans un autre navigateur, ou ce navigateur refuse les cookies. Veuillez recommencer.
sign-in-denied-text = La connexion a été annulée, ou le service de connexion de votre entreprise l’a refusée. Si vous avez besoin du VPN, contactez votre administrateur.
sign-in-invalid-text = Ce serveur n’a pas pu accepter la réponse du service de connexion de votre entreprise. Si cela se reproduit, prévenez votre administrateur.
no-access = Vous n’avez pas accès au VPN
not-admitted-text = Votre compte n’est pas autorisé à utiliser le VPN. Demandez l’accès à votre administrateur.
too-many-groups-text = Votre compte appartient à tant de groupes que le service de connexion ne les a pas indiqués. Prévenez votre administrateur.
blocked-text = Votre accès est bloqué. Contactez votre administrateur.
access-ended-text = Votre dernier jour d’accès est passé. Contactez votre administrateur.
needs-approval = Votre administrateur doit confirmer votre compte
name-taken-text = Le nom { $user }, ou un nom très proche, est déjà utilisé sur ce VPN.
name-unusable-text = Votre compte n’a pas de nom utilisable par ce VPN.
name-unverified-text = L’adresse e-mail de votre compte n’est pas vérifiée.
names-unknown-text = Pour le moment, ce serveur ne peut pas vérifier si votre nom est déjà utilisé.
send-code = Envoyez ce code à votre administrateur, puis reconnectez-vous :
refused-account = Compte : { $user }
other-account = Se connecter avec un autre compte
change-refused = Rien n’a été modifié
other-site-text = La requête ne vient pas de votre propre page d’appareils, ou cette page n’est plus à jour.
no-device-text = Cet appareil ne figure pas parmi les vôtres. Il a peut-être déjà été révoqué.
bad-label-text = Le nom d’un appareil doit tenir sur une ligne de { $limit } caractères au plus.
no-new-profile-text = Ce serveur ne peut pas vous fournir de profil pour le moment. Contactez votre administrateur.
change-unknown = Le serveur n’a pas pu terminer à temps
change-unknown-text = Consultez vos appareils pour voir si la modification a été faite.
test-finished = Le test est terminé
test-finished-text = Le résultat est dans votre terminal. Vous pouvez fermer cette page.

## The mail that asks such a user to renew a profile.

reminder-how = Ouvrez cette page sur l’appareil, connectez-vous avec votre compte d’entreprise et choisissez « Remplacer ».
