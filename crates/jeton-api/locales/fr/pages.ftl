### French: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date =
    { $day ->
        [1] 1er { $month } { $year } à { $time } { $zone }
       *[other] { $day } { $month } { $year } à { $time } { $zone }
    }
month =
    { $number ->
        [1] janvier
        [2] février
        [3] mars
        [4] avril
        [5] mai
        [6] juin
        [7] juillet
        [8] août
        [9] septembre
        [10] octobre
        [11] novembre
       *[12] décembre
    }
in-span = dans { $span }
span-ago = il y a { $span }
under-a-minute = moins d’une minute
two-units = { $large } et { $small }
days =
    { $count ->
        [one] { $count } jour
       *[other] { $count } jours
    }
hours =
    { $count ->
        [one] { $count } heure
       *[other] { $count } heures
    }
minutes =
    { $count ->
        [one] { $count } minute
       *[other] { $count } minutes
    }
seconds =
    { $count ->
        [one] { $count } seconde
       *[other] { $count } secondes
    }

## On all pages.

contact = Des questions ? Contact : { $contact }
dont-share = Toute personne qui a ce lien peut l’utiliser. Ne le partagez pas.
nothing-used = Aucune utilisation n’a été décomptée.

## The page of a link.

share-title = Profil VPN pour { $user }
share-lead = OpenVPN utilise ce fichier pour vous connecter à votre réseau.
in-app = <b>Ouvrez d’abord cette page dans votre navigateur</b>, comme Chrome ou Safari : cherchez « Ouvrir dans le navigateur » dans le menu. Cette application risque de ne pas enregistrer le fichier, et le lien serait épuisé.
sign-in = Connexion
kind-user-locked = Profil lié à l’utilisateur
kind-autologin = Profil à connexion automatique
kind-server-locked = Profil lié au serveur
asks-password = Avec votre mot de passe
asks-nothing = Sans mot de passe
asks-passphrase = Avec la phrase secrète de votre clé
asks-name = Nom et mot de passe
about-password = Il est réservé à cet utilisateur et demande le mot de passe à la connexion.
about-nothing = Il est réservé à cet utilisateur et se connecte sans mot de passe : gardez-le pour vous.
about-passphrase = Il est réservé à cet utilisateur et demande la phrase secrète de sa clé à la connexion.
about-name = Il convient à tous les utilisateurs de ce serveur et demande le nom et le mot de passe à la connexion.
uses-left = Il reste
uses-unit =
    { $count ->
        [one] importation ou téléchargement
       *[other] importations ou téléchargements
    }
unlimited = Illimité
until-it-expires = jusqu’à l’expiration
expires = Le lien expire
profile-valid-until = Une fois importé, le profil est valable jusqu’au { $date }.
works-from = Utilisable depuis
this-network-only = ce réseau uniquement
needs = Nécessite
others-reject = les autres refusent le fichier
or = ou
on-windows = sous Windows
except-on-windows = sauf sous Windows
share-install = Installez { $app } si vous ne l’avez pas encore.
share-add = Ajoutez votre profil :
share-connect = Activez le VPN dans l’application.
import = Importer dans OpenVPN Connect
download = Télécharger le fichier
spends-last = Importer ou télécharger épuise le lien. Consulter cette page, non.
spends-one = Chaque importation ou téléchargement compte pour une utilisation. Consulter cette page, non.
spends-nothing = Consulter cette page ne décompte rien.
rejected-option = Les applications VPN actuelles refusent ce profil, car il contient une option qu’elles ne prennent pas en charge. Prévenez votre administrateur avant de le télécharger.
needs-tap = Ce VPN utilise TAP, que les téléphones, les tablettes et OpenVPN Connect ne prennent pas en charge. Ouvrez ce lien sur un ordinateur équipé d’OpenVPN 2.
no-network-manager = Sous Linux, les paramètres réseau (NetworkManager) ne peuvent pas importer ce fichier. Utilisez { $command }
from-url = Votre application VPN demande une URL ?
from-url-how = Collez cette adresse dans « Importer depuis une URL ». Ne l’envoyez à personne : l’ouvrir compte pour une utilisation.
from-url-name = OpenVPN GUI demande aussi un nom d’utilisateur : saisissez n’importe quel nom.
scan-title = Pour votre téléphone
scan-code = Code QR qui importe ce profil dans OpenVPN Connect
scan-how = Scannez ce code avec un appareil sur lequel OpenVPN Connect est installé.
page-in-client = Ce lien est une page web, pas le profil. Ouvrez-le dans un navigateur : la page propose le fichier et l’adresse à importer.

## The page after the button.

download-title = Votre profil VPN
download-heading = Votre profil est en cours de téléchargement
download-lead = C’est un fichier dont le nom se termine par { $ending }. Ensuite :
android-install = Installez <a>OpenVPN Connect</a> depuis Google Play.
android-open = Ouvrez le fichier depuis vos téléchargements. Si rien ne se passe, ouvrez OpenVPN Connect et choisissez <b>Upload File</b>.
chromebook-open = Ouvrez l’application, choisissez <b>Upload File</b>, puis le fichier dans vos téléchargements.
phone-add = Touchez <b>Add</b>, puis l’interrupteur à côté du profil.
ios-install = Installez <a>OpenVPN Connect</a> depuis l’App Store.
ios-open = Ouvrez le fichier dans <b>Fichiers</b>, touchez le bouton de partage et choisissez <b>OpenVPN</b>.
windows-install = Installez <a>OpenVPN Connect</a> ou le client OpenVPN.
windows-open = Double-cliquez sur le fichier pour l’importer. Avec le client OpenVPN, faites un clic droit sur son icône près de l’horloge et choisissez <b>Importer</b>.
desktop-connect = Choisissez <b>Connecter</b> (Connect).
macos-install = Installez <a>OpenVPN Connect</a> ou { $app }.
macos-open = Double-cliquez sur le fichier pour l’importer. Sur un iPad, ouvrez-le dans <b>Fichiers</b>, touchez le bouton de partage et choisissez <b>OpenVPN</b>.
linux-settings = Ouvrez les paramètres réseau et ajoutez un VPN <b>depuis un fichier</b>.
linux-command = Si le fichier est refusé, ou sans interface graphique : { $command }
other-install = Installez <a>OpenVPN Connect</a> sur l’appareil à connecter.
other-open = Ouvrez le fichier avec cette application.
download-again = Si le téléchargement n’a pas commencé ou a été interrompu, <a>relancez-le</a>.
download-begun = Vous venez de lancer ce téléchargement. Si le fichier n’est pas arrivé, relancez-le.
free-repeat = Si vous relancez ce téléchargement, vous recevez le même profil et aucune autre utilisation n’est décomptée. Cette possibilité prend fin { $relative }.
download-once-more = Télécharger à nouveau le fichier
download-for-another = Télécharger pour un autre appareil
has-private-key = Le fichier contient votre clé privée. Ne le partagez pas.

## The page where a link is pasted.

paste-title = Importer votre profil VPN
paste-heading = Collez le lien que vous avez reçu
paste-lead = Votre profil VPN arrive par un lien que votre administrateur vous envoie.
paste-wrong = Ce n’est pas un tel lien. Copiez-le en entier et réessayez.
paste-label = Lien
paste-continue = Continuer

## The pages of refusals: a title, and its text.

try-again = Réessayer
valid-on = Il sera valable le { $date }, { $relative }.
expired-on = Il a expiré le { $date }, { $relative }.
not-found = Lien introuvable
not-found-text = Une partie du lien a peut-être été perdue lors de la copie. Rouvrez-le depuis le message reçu, ou demandez-en un nouveau à votre administrateur.
open-itself = Ouvrez le lien directement
open-itself-text = Un autre site a lancé cette requête, elle a donc été refusée. Pour obtenir le profil, ouvrez le lien depuis le message reçu.
whole-file = Téléchargez le fichier entier
whole-file-text = Le profil n’est pas livré en plusieurs parties. Supprimez le fichier incomplet et téléchargez-le à nouveau.
too-many = Trop de requêtes
too-many-text =
    { $count ->
        [one] Trop de requêtes proviennent de votre réseau. Attendez { $count } seconde et réessayez.
       *[other] Trop de requêtes proviennent de votre réseau. Attendez { $count } secondes et réessayez.
    }
bad-proxy = Serveur mal configuré
bad-proxy-text = Soit un proxy n’a pas transmis votre adresse, soit ce serveur prend votre appareil pour un proxy. Prévenez votre administrateur.
unreadable-address-text = Le proxy a transmis votre adresse sous une forme que ce serveur ne peut pas lire. Prévenez votre administrateur.
taken-for-proxy-text = Ce serveur prend votre adresse pour celle de l’un de ses propres proxys. Prévenez votre administrateur.
bad-request = Requête refusée
bad-request-text = Ce serveur ne peut pas répondre à une telle requête. Ouvrez le lien depuis le message reçu.
incomplete = Requête incomplète
incomplete-text = La connexion était trop lente ou a été perdue.
no-page = Page introuvable
no-page-text = Cette page n’existe pas. Ouvrez le lien depuis le message reçu.
not-yet = Ce lien n’est pas encore valable
not-yet-text = Rouvrez-le à ce moment-là.
expired = Ce lien a expiré
ask-for-new = Demandez-en un nouveau à votre administrateur.
later = Réessayez plus tard
later-text = L’horloge de ce serveur est peut-être déréglée : il ne peut pas savoir si ce lien est valable. Si cela persiste, prévenez votre administrateur.
network = Non valable depuis votre réseau
network-text = Ce lien ne fonctionne que depuis certains réseaux, comme celui du bureau. Ouvrez-le là-bas ou contactez votre administrateur.
revoked = Ce lien a été révoqué
invalid = Ce lien n’est plus valable
before-ledger-text = Il a été émis avant que ce serveur ne compte les utilisations. Demandez-en un nouveau à votre administrateur.
not-permitted = Non autorisé
not-permitted-text = Ce lien mène à un profil sans mot de passe (connexion automatique), auquel cet utilisateur n’a pas droit. Contactez votre administrateur.
no-profile = Profil indisponible
no-profile-text = Le lien est valable, mais son profil est indisponible pour le moment. Contactez votre administrateur.
profile-revoked = Le profil de ce lien a été révoqué
used-up = Ce lien est épuisé
used-up-text = Le profil a été téléchargé autant de fois que le lien le permet. Demandez un nouveau lien à votre administrateur. Si vous ne l’avez pas téléchargé, signalez-le-lui.
expired-used-text = Le profil a été téléchargé avant l’expiration du lien. Si vous ne l’avez pas téléchargé, signalez-le à votre administrateur.
revoked-used-text = Le profil a été téléchargé avant la révocation du lien. Si vous ne l’avez pas téléchargé, signalez-le à votre administrateur.
file-still-works = Si vous avez téléchargé le fichier, il fonctionne toujours. Vous n’avez plus besoin du lien.
file-import = Si vous avez téléchargé le fichier, voici comment l’importer.
not-repeatable = Ce téléchargement ne peut pas être relancé
not-repeatable-text = Le lien peut encore être utilisé. Continuez pour télécharger de nouveau le profil.
repeat-ended = La possibilité de relancer le téléchargement a pris fin.
repeat-revoked = L’appareil associé à ce téléchargement est révoqué.
shortly = Réessayez dans un instant
shortly-text = Le serveur ne peut pas fournir de profils pour le moment.
unfinished-text = Le serveur n’a pas pu terminer à temps.

## The sheet.

sheet-title = VPN pour { $user }
sheet-install = Installez <b>OpenVPN Connect</b> sur votre appareil.
sheet-scan = Scannez le code avec la caméra de l’appareil.
sheet-step-password = Connectez-vous avec votre mot de passe.
sheet-step-none = Connectez-vous. Aucun mot de passe n’est demandé : protégez bien l’appareil.
sheet-step-connect = Connectez-vous.
sheet-step-name = Connectez-vous avec votre nom d’utilisateur et votre mot de passe.
valid-for = Valable pour
uses =
    { $count ->
        [one] une importation ou un téléchargement
       *[other] { $count } importations ou téléchargements
    }
any-uses = un nombre illimité d’importations
sheet-code = Code QR qui importe le profil de { $user }
sheet-type = Pas de caméra ? En dernier recours, saisissez ceci dans le navigateur de l’appareil :
sheet-batch = lot { $batch }
