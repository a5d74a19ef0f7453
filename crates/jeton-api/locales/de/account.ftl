### German: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = Ihre VPN-Geräte
welcome-lead = Melden Sie sich an, um das VPN auf diesem Gerät einzurichten oder Ihre anderen Geräte zu verwalten.
welcome-button = Mit Firmenkonto anmelden
session-ended = Ihre Sitzung ist beendet. Melden Sie sich erneut an, um fortzufahren.
not-revoked = Das Gerät wurde NICHT widerrufen und kann sich noch verbinden.
signed-out = Sie sind hier abgemeldet. Melden Sie sich an einem gemeinsam genutzten Computer auch von Ihrem Firmenkonto ab.
not-signed-out = Sie sind NICHT abgemeldet. Zeigen Sie Ihre Geräte an und melden Sie sich dort ab.
paste-instead = Oder fügen Sie einen Link ein, den Sie erhalten haben
sign-in-at = Melden Sie sich im Browser unter { $address } an, um Ihr VPN-Profil zu erhalten. Dieser Server nimmt kein Passwort an.

## The list of devices.

signed-in-as = Angemeldet als { $user }
sign-out = Abmelden
no-devices = Sie haben noch keine Geräte.
device-unnamed = Unbenanntes Gerät
device-valid-until = Gültig bis { $date }
device-expired = Abgelaufen am { $date }
device-needs-profile = Dieses Gerät braucht ein neues Profil. Öffnen Sie diese Seite auf dem Gerät und wählen Sie „Ersetzen“.
device-needs-room = Dieses Gerät braucht ein neues Profil. Widerrufen Sie zuerst ein anderes Gerät oder fragen Sie Ihren Administrator.
device-due = Dieses Profil läuft { $relative } ab.
device-never-connected = Dieses Gerät war noch nie verbunden. Wenn sein Profil nicht angekommen ist, wählen Sie „Ersetzen“.
device-from-administrator = Nur Ihr Administrator kann dieses Gerät widerrufen.
device-name = Name des Geräts
device-name-example = Zum Beispiel: Arbeitslaptop
device-rename = Umbenennen
device-save = Namen speichern
device-renamed = Das Gerät wurde umbenannt.
device-replace = Ersetzen
device-replace-text = Sie erhalten ein neues Profil, für dasselbe oder ein anderes Gerät.
device-replace-revokes = Das alte Profil wird widerrufen, sobald Sie das neue importieren oder herunterladen.
device-replace-button = Neues Profil abrufen
device-revoke = Widerrufen
device-revoke-text = Widerrufen Sie ein Gerät, das verloren ist oder nicht mehr genutzt wird. Das lässt sich nicht rückgängig machen.
device-revoke-button = Dieses Gerät widerrufen
device-revoked = Das Gerät ist widerrufen. Informieren Sie bei Verlust oder Diebstahl auch Ihren Administrator.
device-unchecked = Der Widerruf ist gespeichert, aber dieser Server konnte nicht prüfen, ob das Gerät ausgesperrt ist. Wenn es verloren oder gestohlen wurde, informieren Sie Ihren Administrator.
device-still-connects = Das Gerät kann sich NOCH verbinden: Der Widerruf ist gespeichert, aber nicht wirksam. Informieren Sie jetzt Ihren Administrator.
device-older-profile = Dieses ältere Profil kann sich noch verbinden. Es kann auf demselben oder einem anderen Gerät liegen. Wenn es ebenfalls verloren ist, widerrufen Sie es unten oder informieren Sie Ihren Administrator.
device-older-certificate = Dieses ältere Profil kann sich noch verbinden. Es kann auf demselben oder einem anderen Gerät liegen. Wenn es ebenfalls verloren ist, informieren Sie Ihren Administrator, der es widerrufen kann.
device-old-profile = Altes Profil
device-replaced = Dieses Profil wurde durch { $device } ersetzt. Es funktioniert weiter, bis es abläuft oder widerrufen wird.
device-old-revoked = Das alte Profil ist widerrufen.
device-successor-works = Das neue Profil { $device } funktioniert weiter. Wenn das Gerät verloren ist, widerrufen Sie auch dieses Profil.
device-link-works = Sie haben noch einen gültigen Link. Bei Verlust oder Diebstahl des Geräts könnte jemand diesen Link in Ihren E-Mails finden. Bitten Sie dann Ihren Administrator, ihn zu widerrufen.
add-title = Gerät hinzufügen
add-count = Genutzte Geräte: { $used } von { $limit }.
over-limit = Genutzte Geräte: { $used }. Die Grenze liegt bei { $limit }. Sie können deshalb kein Gerät hinzufügen, aber eines ersetzen.
add-button = Dieses Gerät hinzufügen
limit-title = Sie haben die Höchstzahl an Geräten erreicht
limit-text = Um ein weiteres Gerät einzurichten, ersetzen oder widerrufen Sie eines Ihrer Geräte.
limit-replaced-text = Um Platz zu schaffen, widerrufen Sie das alte Profil { $device }, das ersetzt wurde.
limit-link-text = Ersetzen oder widerrufen Sie zuerst eines Ihrer Geräte.
replaces-device = Dieser Link ersetzt das Gerät { $device }.
account-used-text = Das Profil wurde heruntergeladen. Wenn es nicht angekommen ist, öffnen Sie Ihre Geräte und wählen Sie „Ersetzen“. Falls Sie es nicht selbst heruntergeladen haben, widerrufen Sie dort das Gerät.
account-new-link = Einen neuen Link erhalten Sie auf der Seite Ihrer Geräte.
my-devices = Meine Geräte anzeigen

## Refusals: a title, and its text.

sign-in-unavailable = Die Anmeldung ist zurzeit nicht möglich
sign-in-unavailable-text = Versuchen Sie es gleich noch einmal. Wenn das anhält, informieren Sie Ihren Administrator.
sign-in-failed = Die Anmeldung ist fehlgeschlagen
sign-in-lost-text = Die Anmeldung hat zu lange gedauert oder in einem anderen Browser begonnen, oder dieser Browser lehnt Cookies ab. Bitte beginnen Sie von vorn.
sign-in-denied-text = Die Anmeldung wurde abgebrochen oder vom Anmeldedienst Ihrer Firma abgelehnt. Wenn Sie das VPN brauchen, fragen Sie Ihren Administrator.
sign-in-invalid-text = Dieser Server konnte die Antwort des Anmeldedienstes Ihrer Firma nicht annehmen. Wenn das erneut geschieht, informieren Sie Ihren Administrator.
no-access = Sie haben keinen Zugang zum VPN
not-admitted-text = Ihr Konto ist nicht für das VPN freigegeben. Bitten Sie Ihren Administrator um Zugang.
too-many-groups-text = Ihr Konto ist in so vielen Gruppen, dass der Anmeldedienst sie nicht aufgelistet hat. Informieren Sie Ihren Administrator.
blocked-text = Ihr Zugang ist gesperrt. Fragen Sie Ihren Administrator.
access-ended-text = Ihr Zugang ist abgelaufen. Fragen Sie Ihren Administrator.
needs-approval = Ihr Administrator muss Ihr Konto bestätigen
name-taken-text = Der Name { $user } oder ein sehr ähnlicher wird in diesem VPN bereits verwendet.
name-unusable-text = Ihr Konto hat keinen Namen, den dieses VPN verwenden kann.
name-unverified-text = Die E-Mail-Adresse Ihres Kontos ist nicht bestätigt.
names-unknown-text = Dieser Server kann zurzeit nicht prüfen, ob Ihr Name bereits verwendet wird.
send-code = Senden Sie diesen Code an Ihren Administrator und melden Sie sich danach erneut an:
refused-account = Konto: { $user }
other-account = Mit einem anderen Konto anmelden
change-refused = Es wurde nichts geändert
other-site-text = Die Anfrage kam nicht von Ihrer eigenen Geräteseite, oder diese Seite ist veraltet.
no-device-text = Sie haben kein solches Gerät. Vielleicht wurde es bereits widerrufen.
bad-label-text = Der Name eines Geräts muss eine Zeile mit höchstens { $limit } Zeichen sein.
no-new-profile-text = Dieser Server kann Ihnen zurzeit kein Profil ausstellen. Fragen Sie Ihren Administrator.
change-unknown = Der Server ist nicht rechtzeitig fertig geworden
change-unknown-text = Sehen Sie bei Ihren Geräten nach, ob die Änderung erfolgt ist.
test-finished = Der Test ist beendet
test-finished-text = Das Ergebnis steht in Ihrem Terminal. Sie können diese Seite schließen.

## The mail that asks such a user to renew a profile.

reminder-how = Öffnen Sie diese Seite auf dem Gerät, melden Sie sich mit Ihrem Firmenkonto an und wählen Sie „Ersetzen“.
