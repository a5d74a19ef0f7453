mail-subject = { $name }: Ihr VPN-Profil
mail-title = Ihr VPN-Profil
mail-greeting = Guten Tag { $person },
mail-intro = { $name } hat ein VPN-Profil für das Konto { $user } vorbereitet.
mail-how = Öffnen Sie den Link auf dem Gerät, das das VPN nutzen soll. Die Seite zeigt die nächsten Schritte.
mail-button = VPN einrichten
mail-address = Falls die Schaltfläche nicht funktioniert, kopieren Sie diese Adresse in Ihren Browser:
mail-fact = { $label }: { $value }
